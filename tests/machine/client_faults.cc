// The real clients, gateways and daemons under random faults, which delay attempts beyond the end
// of their requests. support/callers.h sends the requests, and support/answer_model.h judges them.
#include <gtest/gtest.h>

#include "daemon/cluster/majority_loss.h"
#include "machine/support/callers.h"
#include "machine/support/fault_scene.h"
#include "machine/support/operator.h"
#include "machine/support/seeded_runs.h"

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
    faults_.end_faults();
    scheduler().sleep(300 * kMillisecond);
    site_.await_durable();
    model_.check(site_.client().book());
  }

 private:
  void run_faults(int rounds) {
    callers_.set_healthy(false);
    faults_.run_faults(rounds, {{"flood begun", [this] { callers_.flood(); }}});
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
        const auto survey = daemon::recover_cluster(leader.config());
        return survey ? Result<void>() : survey.error();
      });
    }
    network_.set_fault_odds(0);
    faults_.await_service();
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
  AnswerModel model_{site_};
  FaultScene faults_{site_, [this] { model_.watch_books(); }};
  Network& network_ = faults_.network();
  Gateways& gateways_ = faults_.gateways();
  Callers callers_{site_, gateways_, model_};
};

Outcome simulate_clients(uint64_t hosts, uint64_t seed, Mutant mutant) {
  return simulate(seed, [&](const std::string& directory) {
    base::probes.mutant = mutant;
    Site site(directory, make_options_for_callers(hosts));
    site.await_followers();
    Scene(site).run(static_cast<Ending>(seed % static_cast<uint64_t>(Ending::count)));
  });
}

TEST(ClientFaults, LeaveEveryAnswerTrueOnOneHost) {
  expect_sound_runs(
      simulate_clients, 1, 16,
      {"request arrived after its close", "reply held back", "receipt replayed",
       "paid after a refusal", "unfreeze timed out", "power cut", "resize done", "restore done"});
}

TEST(ClientFaults, LeaveEveryAnswerTrueInACluster) {
  expect_sound_runs(simulate_clients, 3, 8,
                    {"request arrived after its close", "call arrived after its close",
                     "daemon paused", "resize done", "restore done", "recover done"});
}

TEST(ClientFaults, AreTheSameForTheSameSeed) { expect_repeatable_runs(simulate_clients); }

class MutantInClientFaults : public testing::TestWithParam<Mutant> {};

TEST_P(MutantInClientFaults, IsFound) { expect_mutant_found(simulate_clients, 1, GetParam()); }

INSTANTIATE_TEST_SUITE_P(Of, MutantInClientFaults,
                         testing::Values(Mutant::stamp_ignored, Mutant::client_doubt_kept,
                                         Mutant::client_change_unconditional,
                                         Mutant::client_replay_unawaited,
                                         Mutant::client_first_address_only,
                                         Mutant::client_restore_unanimous),
                         [](const auto& each) { return base::mutant_name(each.param); });

}  // namespace
}  // namespace casbook::machine::client_faults_test
