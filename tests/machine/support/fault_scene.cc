#include "machine/support/fault_scene.h"

#include "daemon/serving/resize_request.h"
#include "machine/support/simulation.h"

namespace casbook::machine {

SiteOptions make_options_for_callers(uint64_t hosts) {
  SiteOptions options{.hosts = hosts};
  options.config.create.sessions = 16;
  options.config.create.accounts = 256;
  options.config.create.payments = 2000;
  options.config.create.holds = 256;
  options.config.scrub.every = {};
  return options;
}

void FaultScene::run_faults(int rounds, const std::vector<NamedFault>& further_faults) {
  for (int round = 0; round < rounds; ++round) {
    network_.set_fault_odds(uint64_t{8} << random_.below(4));
    scheduler().sleep(100 * kMillisecond + draw_duration_ns(9));
    if (random_.one_in(2)) network_.release_messages();
    scheduler().sleep(draw_duration_ns(6));
    watch_books_();
    strike(further_faults);
    scheduler().sleep(draw_duration_ns(12));
    site_.restart_daemons();
    for (Gateways::Member& member : gateways_.members())
      if (random_.one_in(2)) gateways_.repair(member);
  }
  end_faults();
}

void FaultScene::end_faults() {
  network_.set_fault_odds(0);
  network_.release_messages();
  for (Gateways::Member& member : gateways_.members()) gateways_.repair(member);
  for (Host& host : site_.hosts()) host.daemon().process->paused_until_ns = 0;
  site_.await("the resize", [&] { return is_resizing() ? Code::wait_timeout : Result<void>(); });
  await_service();
  note("faults ended");
}

// The pause lets the gateways start, and a deposed leader learn of its successor.
void FaultScene::await_service() {
  site_.await_followers();
  scheduler().sleep(200 * kMillisecond);
  site_.await_followers();
  watch_books_();
}

void FaultScene::strike(const std::vector<NamedFault>& further_faults) {
  Host& host = site_.any_host();
  Process& process = *host.daemon().process;
  std::vector<NamedFault> faults{
      {"gateway disabled", [&] { gateways_.disable(gateways_.any()); }},
      {"gateway disabled", [&] { gateways_.disable(gateways_.any()); }},
      {"connections cut", [&] { network_.cut_connections(); }},
      {"daemon paused",
       [&] { process.paused_until_ns = scheduler().now_ns() + 8 * draw_duration_ns(9); }},
      {"daemon killed", [&] { scheduler().kill(process); }},
      {"daemon stopped", [&] { host.stop_daemon(); }},
      {"power cut", [&] { host.cut_power(); }},
      {"resize begun", [&] { begin_resize(); }}};
  faults.insert(faults.end(), further_faults.begin(), further_faults.end());
  const NamedFault& fault = faults[random_.below(faults.size())];
  note(fault.name);
  fault.strike();
}

void FaultScene::begin_resize() {
  if (is_resizing()) return;
  Host& host = site_.await_leader();
  ++resizes_begun_;
  resize_ = &host.run("resize", [&host, payments = 2000 + random_.below(2000)] {
    if (daemon::resize(host.shared_memory(), host.config().book, {.payments = payments}))
      note("resize done");
    return Result<void>();
  });
}

}  // namespace casbook::machine
