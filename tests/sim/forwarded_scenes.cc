// Directed scenarios for forwarded calls that random runs reach too rarely. The caller is on a
// follower.
#include <gtest/gtest.h>

#include "sim/support/sim_caller.h"
#include "sim/support/sim_scene.h"
#include "support/hunt.h"

namespace casbook::test::forwarded_scenes_test {
namespace {

constexpr int64_t kPatience = 10 * kSimSecond;
constexpr int64_t kRunDelay = 3 * kSimSecond;

class Scene : public SimScene {
 public:
  explicit Scene(uint64_t seed)
      : SimScene({.nodes = 5, .seed = seed}),
        old_leader_(*leader()),
        host_(node(old_leader_.id() % count() + 1)),
        caller_(events_, truth_, host_, traffic_) {
    run_until([&] { return host_.has_all_applied(); }, 5);
    caller_.attach();
  }

  // Reads through a leader that has only this host left, while the others go on.
  void read_in_a_minority() {
    // Old acknowledgements still arrive, so it leads for longer than the others believe.
    for (uint64_t other = 1; other <= count(); ++other)
      if (other != host_.id()) network_.link(other, old_leader_.id()).delay_ns = 120 * kSimMs;
    run_for(kSimSecond / 2);
    cut_off({old_leader_.id(), host_.id()});
    const int64_t end_ns = events_.now() + kSimSecond;
    while (old_leader_.is_leading() && events_.now() < end_ns) {
      caller_.read(kPatience, [](const api::ForwardedCall&) {});
      run_for(2 * kSimMs);
    }
    mend();
    await_calls();
  }

  // The first payment is answered and undone. The second is submitted when this host knows the next
  // leader, but has none of its commits.
  void pay_around_a_failover() {
    cut_off({old_leader_.id(), host_.id()});
    submit_payment(1);
    run_until([&] { return !traffic_.answered.empty(); }, 1);
    old_leader_.kill();
    run_until([&] { return leader() != nullptr; }, 5);
    pay(*leader(), 20, 1, 5 * kSimMs);
    mend();
    run_until(
        [&] {
          const auto known = host_.replicator().leader();
          return known && known->id != old_leader_.id();
        },
        5);
    submit_payment(2);
    await_calls();
    if (traffic_.answered.empty() || truth_.has(traffic_.answered.front()))
      return truth_.fail("setup: the first answer was not undone");
    const auto first = truth_.paid(1);
    const auto second = truth_.paid(2);
    if (!first || !second) return truth_.fail("a payment is missing");
    if (second->position < first->position) truth_.fail("the second payment was made first");
  }

  // This host's daemon dies between the grant and its answer.
  void acquire_across_a_restart() {
    constexpr uint64_t kOperation = 77;
    network_.cut(old_leader_.id(), host_.id());
    const api::AcquireCall call{.names = {"safe"},
                                .options = {.detached = true, .operation_id = kOperation}};
    caller_.submit(call, kPatience, [this](const api::ForwardedCall& done) {
      const auto grant = api::first_answer(done.answer<api::AcquireCall::Answer>());
      if (!grant) return truth_.fail("the acquisition fails: " + grant.error().message());
      if (!grant->replayed) truth_.fail("setup: the acquisition ran only once");
    });
    run_until([&] { return truth_.is_held_by(kOperation); }, 1);
    host_.kill();
    mend();
    host_.start();
    await_calls();
  }

  void pay_beside_a_slow_host() {
    SimNode& other_host = node(host_.id() % count() + 1);
    SimCaller& other = other_caller_.emplace(events_, truth_, other_host, traffic_);
    delay_next_run();
    submit_payment(1);
    await_delayed_run();
    submit_payment(2);
    submit_payment(3, other);
    if (!run_until([&] { return other.is_idle(); }, 1)) truth_.fail("a slow host holds up another");
    if (!truth_.paid(3) || truth_.paid(2)) truth_.fail("the wrong payment has overtaken the first");
    await_calls();
  }

  // The first copy of the acquisition has yet to run when its host's next link repeats it.
  void release_after_a_slow_acquisition() {
    constexpr uint64_t kOperation = 77;
    const api::AcquireCall call{
        .names = {"safe"},
        .options = {.ttl = std::chrono::hours(1), .detached = true, .operation_id = kOperation}};
    std::optional<Lease> lease;
    delay_next_run();
    caller_.submit(call, kPatience, [&lease](const api::ForwardedCall& done) {
      if (const auto grant = api::first_answer(done.answer<api::AcquireCall::Answer>()))
        lease = grant->lease;
    });
    await_delayed_run();
    host_.kill();
    host_.start();
    await_calls();
    if (!lease) return truth_.fail("the acquisition has failed");
    caller_.submit(api::ReleaseCall{*lease, 78}, kPatience, [](const api::ForwardedCall&) {});
    await_calls();
    run_for(kRunDelay);
    if (truth_.is_held_by(kOperation)) truth_.fail("the lease is held after its release");
  }

 private:
  void delay_next_run() { old_leader_.next_run_delay_ns = kRunDelay; }
  void await_delayed_run() {
    if (!run_until([&] { return old_leader_.next_run_delay_ns == 0; }, 1))
      truth_.fail("setup: the leader has not taken the call");
  }
  void submit_payment(uint64_t id) { submit_payment(id, caller_); }
  static void submit_payment(uint64_t id, SimCaller& caller) {
    const api::Core& core = *caller.attach();
    Payment payment({ExternalId::of_number(id)});
    payment.debit(*core.accounts.find(sim_account_id(0)), 1);
    payment.credit(*core.accounts.find(sim_account_id(1)), 1);
    caller.submit(api::PayCall{{{&payment, 1}}}, kPatience, [](const api::ForwardedCall&) {});
  }
  void await_calls() {
    if (!run_until([&] { return caller_.is_idle(); }, 5)) truth_.fail("a call has no answer");
  }

  SimNode& old_leader_;
  SimNode& host_;
  SimCallTraffic traffic_;
  SimCaller caller_;
  std::optional<SimCaller> other_caller_;
};

using Script = void (Scene::*)();

std::string find_violation(Script script, uint64_t seeds) {
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    Scene scene(seed);
    (scene.*script)();
    if (!scene.violation().empty())
      return "seed " + std::to_string(seed) + ": " + scene.violation();
  }
  return "";
}

void expect_found(base::Mutant mutant, Script script, const std::string& symptom) {
  const std::string found = hunt_in_child(200, [&] {
    base::probes.mutant = mutant;
    return find_violation(script, 100);
  });
  std::printf("%s\n", found.c_str());
  EXPECT_NE(found.find(symptom), std::string::npos) << found;
}

TEST(ForwardedRead, IsNeverStaleInAMinorityPartition) {
  EXPECT_EQ(find_violation(&Scene::read_in_a_minority, 20), "");
}

TEST(ForwardedRead, MutantThatSkipsTheConfirmationRoundIsDetected) {
  expect_found(base::Mutant::forward_read_unconfirmed, &Scene::read_in_a_minority,
               "committed before it began");
}

TEST(UndoneAnswer, IsSentAgainBeforeLaterCalls) {
  EXPECT_EQ(find_violation(&Scene::pay_around_a_failover, 10), "");
}

TEST(UndoneAnswer, MutantThatKeepsItIsDetected) {
  expect_found(base::Mutant::forward_undone_kept, &Scene::pay_around_a_failover,
               "which was undone");
}

TEST(SlowRun, HoldsUpOnlyItsOwnHost) {
  EXPECT_EQ(find_violation(&Scene::pay_beside_a_slow_host, 5), "");
}

TEST(SlowRun, IsNotOvertakenByTheNextLinkOfItsHost) {
  EXPECT_EQ(find_violation(&Scene::release_after_a_slow_acquisition, 5), "");
}

TEST(ResentAcquisition, GetsItsFirstGrant) {
  EXPECT_EQ(find_violation(&Scene::acquire_across_a_restart, 5), "");
}

TEST(ResentAcquisition, MutantThatDropsTheOperationIdIsDetected) {
  expect_found(base::Mutant::forward_resend_anew, &Scene::acquire_across_a_restart,
               "the acquisition fails");
}

}  // namespace
}  // namespace casbook::test::forwarded_scenes_test
