// The real clients, gateways and daemons under random faults, which delay attempts beyond the end
// of their requests. support/callers.h sends the requests, and support/answer_model.h judges them.
#include <gtest/gtest.h>

#include "daemon/cluster/majority_loss.h"
#include "daemon/serving/resize_book.h"
#include "machine/support/callers.h"
#include "machine/support/operator.h"
#include "machine/support/simulation.h"
#include "support/mutant_seeds.h"
#include "support/run_settings.h"

namespace casbook::machine::client_faults_test {
namespace {

using base::Mutant;

// Seeds take these in turn, so that a few of them reach all. A single host cannot be recovered, and
// is restored instead.
enum class Ending { same_book, restore, recover, count };

class Scene {
 public:
  explicit Scene(Site& site) : site_(site) {}

  void run(Ending ending) {
    run_faults(6);
    leave_one_gateway();
    run_faults(3);
    if (ending != Ending::same_book) replace_book(ending);
    callers_.set_healthy(true);
    callers_.check_progress();
    callers_.flood();
    callers_.finish();
    // The last delayed attempts get their chance before the book is judged.
    end_faults();
    scheduler().sleep(300 * kMillisecond);
    site_.await_durable();
    model_.check(site_.client().book());
  }

 private:
  void run_faults(int rounds) {
    callers_.set_healthy(false);
    for (int round = 0; round < rounds; ++round) {
      network_.set_fault_odds(uint64_t{8} << random_.below(4));
      scheduler().sleep(100 * kMillisecond + draw_duration_ns(9));
      if (random_.one_in(2)) network_.release_messages();
      scheduler().sleep(draw_duration_ns(6));
      model_.watch_books();
      strike();
      scheduler().sleep(draw_duration_ns(12));
      site_.restart_daemons();
      for (Gateways::Member& member : gateways_.members())
        if (random_.one_in(2)) gateways_.repair(member);
    }
    end_faults();
  }

  void strike() {
    Host& host = site_.any_host();
    Process& process = *host.daemon().process;
    const std::pair<const char*, std::function<void()>> faults[] = {
        {"gateway disabled", [&] { gateways_.disable(gateways_.any()); }},
        {"gateway disabled", [&] { gateways_.disable(gateways_.any()); }},
        {"connections cut", [&] { network_.cut_connections(); }},
        {"daemon paused",
         [&] { process.paused_until_ns = scheduler().now_ns() + 8 * draw_duration_ns(9); }},
        {"daemon killed", [&] { scheduler().kill(process); }},
        {"daemon stopped", [&] { host.stop_daemon(); }},
        {"power cut", [&] { host.cut_power(); }},
        {"resize begun", [&] { begin_resize(); }},
        {"flood begun", [&] { callers_.flood(); }}};
    const auto& [name, fault] = faults[random_.below(std::size(faults))];
    note(name);
    fault();
  }

  bool is_resizing() const { return resize_ && resize_->is_running(); }

  void begin_resize() {
    if (is_resizing()) return;
    Host& host = site_.await_leader();
    resize_ = &host.run("resize", [&host, payments = 2000 + random_.below(2000)] {
      if (daemon::resize(host.shared_memory(), host.config().book, {.payments = payments}))
        note("resize done");
      return Result<void>();
    });
  }

  void end_faults() {
    network_.set_fault_odds(0);
    network_.release_messages();
    for (Gateways::Member& member : gateways_.members()) gateways_.repair(member);
    for (Host& host : site_.hosts()) host.daemon().process->paused_until_ns = 0;
    site_.await("the resize", [&] { return is_resizing() ? Code::wait_timeout : Result<void>(); });
    await_service();
    note("faults ended");
  }

  // The pause lets the gateways start, and a deposed leader learn of its successor.
  void await_service() {
    site_.await_followers();
    scheduler().sleep(200 * kMillisecond);
    site_.await_followers();
    model_.watch_books();
  }

  void leave_one_gateway() {
    const Gateways::Member& working = gateways_.any();
    for (Gateways::Member& member : gateways_.members())
      if (&member != &working) gateways_.disable(member);
    callers_.set_healthy(true);
    callers_.check_progress();
  }

  // Begins a new incarnation from the leader's disk, which loses nothing that was acknowledged.
  // Requests are under way meanwhile, and at least one gateway does not serve the new book.
  void replace_book(Ending ending) {
    network_.set_fault_odds(16);
    scheduler().sleep(100 * kMillisecond);
    Host& leader = site_.await_leader();
    std::vector<Host*> followers;
    for (Host& host : site_.hosts())
      if (&host != &leader) followers.push_back(&host);
    for (Host* host : followers) scheduler().kill(*host->daemon().process);
    leader.stop_daemon();
    model_.watch_books();
    if (followers.empty()) {
      gateways_.disable(gateways_.any());
      restore(leader, leader.journal());
    } else if (ending == Ending::restore) {
      abandon(*followers[0]);
      restore(*followers[1], leader.journal());
      restore(leader, leader.journal());
    } else {
      for (Host* host : followers) abandon(*host);
      run_command(leader, "recover", [&leader] {
        const auto survey = daemon::recover_group(leader.config());
        return survey ? Result<void>() : survey.error();
      });
    }
    network_.set_fault_odds(0);
    await_service();
    network_.release_messages();
  }

  // Sometimes the host's gateway stays up, and goes on showing the old book.
  void abandon(const Host& host) {
    site_.abandon(host);
    callers_.close_clients_of(host);
    for (Gateways::Member& member : gateways_.members())
      if (member.host == &host && !random_.one_in(4)) gateways_.disable(member);
  }

  static void restore(Host& host, const std::string& source) {
    const std::string target = host.make_path("journal");
    run_command(host, "destroy",
                [&] { return Book::destroy(host.config().book, host.shared_memory()); });
    run_command(host, "restore", [&] { return run_restore(host, source, target, {}); });
    host.replace_journal(target);
  }

  static void run_command(Host& host, const std::string& name, std::function<Result<void>()> main) {
    const Command& command = host.run(name, std::move(main));
    scheduler().wait([&] { return !command.is_running(); });
    must(*command.result, name);
    note(name + " done");
  }

  Site& site_;
  test::Random& random_ = scheduler().random();
  Network network_;
  Gateways gateways_{site_, network_};
  AnswerModel model_{site_};
  Callers callers_{site_, gateways_, model_};
  const Command* resize_ = nullptr;
};

Outcome simulate_clients(uint64_t hosts, uint64_t seed, Mutant mutant = Mutant::none) {
  SiteOptions options{.hosts = hosts};
  options.config.create.sessions = 16;
  options.config.create.accounts = 256;
  options.config.create.payments = 2000;
  options.config.create.holds = 256;
  options.config.scrub.every = {};
  options.config.cluster.forwards = true;
  return simulate(seed, [&](const std::string& directory) {
    base::probes.mutant = mutant;
    Site site(directory, options);
    site.await_followers();
    Scene(site).run(static_cast<Ending>(seed % static_cast<uint64_t>(Ending::count)));
  });
}

// Expects no violation, and that the runs together have reached each of the events.
void expect_sound_runs(uint64_t hosts, uint64_t seeds, const std::vector<std::string>& events) {
  const bool is_one_seed = test_support::number_from("CASBOOK_SEED", 0) != 0;
  const uint64_t first = test_support::first_seed();
  Counts reached;
  for (uint64_t i = 0; i < (is_one_seed ? 1 : test_support::scaled_count(seeds)); ++i) {
    Outcome outcome = simulate_clients(hosts, first + i);
    EXPECT_EQ(outcome.violation, "");
    reached.merge(outcome.counts);
  }
  for (const std::string& event : events) EXPECT_TRUE(is_one_seed || reached[event] > 0) << event;
}

TEST(ClientFaults, LeaveEveryAnswerTrueOnOneHost) {
  expect_sound_runs(
      1, 16,
      {"request arrived after its close", "reply held back", "receipt replayed",
       "paid after a refusal", "unfreeze timed out", "power cut", "resize done", "restore done"});
}

TEST(ClientFaults, LeaveEveryAnswerTrueInACluster) {
  expect_sound_runs(3, 8,
                    {"request arrived after its close", "call arrived after its close",
                     "daemon paused", "resize done", "restore done", "recover done"});
}

TEST(ClientFaults, AreTheSameForTheSameSeed) {
  const uint64_t seed = test_support::first_seed();
  for (const uint64_t hosts : {1, 3}) {
    const Outcome first = simulate_clients(hosts, seed);
    const Outcome second = simulate_clients(hosts, seed);
    EXPECT_EQ(first.violation, "");
    EXPECT_EQ(first.trace, second.trace);
    EXPECT_EQ(first.counts, second.counts);
  }
}

class MutantInClientFaults : public testing::TestWithParam<Mutant> {};

TEST_P(MutantInClientFaults, IsFound) {
  constexpr uint64_t kSeedsMax = 60;
  std::string violation;
  const auto exposes = [&](uint64_t seed) {
    violation = simulate_clients(1, seed, GetParam()).violation;
    return !violation.empty();
  };
  const std::string name = base::mutant_name(GetParam());
  const auto seed = test_support::find_mutant_seed("machine/" + name, kSeedsMax, exposes);
  ASSERT_TRUE(seed) << "no seed finds it";
  std::puts(violation.substr(0, violation.find('\n')).c_str());
  EXPECT_EQ(simulate_clients(1, *seed).violation, "");
}

INSTANTIATE_TEST_SUITE_P(Of, MutantInClientFaults,
                         testing::Values(Mutant::stamp_ignored, Mutant::client_doubt_kept,
                                         Mutant::client_change_unconditional,
                                         Mutant::client_replay_unawaited,
                                         Mutant::client_first_address_only,
                                         Mutant::client_restore_unanimous),
                         [](const auto& each) { return base::mutant_name(each.param); });

}  // namespace
}  // namespace casbook::machine::client_faults_test
