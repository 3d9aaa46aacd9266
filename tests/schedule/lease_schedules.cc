// Runs the lease layer under random schedules, which switch or kill processes at any access to
// shared memory.
#include <set>
#include "support/lease_book.h"
#include "support/run_settings.h"
#include "support/schedule.h"

namespace casbook::lease_schedules_test {
namespace {

using namespace test_support;
using namespace std::chrono_literals;

class LeaseSchedules : public LeaseBook {
 protected:
  using Body = std::function<void(Session&, test::Random&)>;

  // Runs three callers in bursts, and `look` between them. Every other schedule kills one.
  void explore(const Body& body, const std::function<void()>& look) {
    std::vector<Session> sessions;
    while (sessions.size() < 3) sessions.push_back(must(book_.open_session()));
    base::tuning.spins_before_helping = 2;
    const uint64_t first = seed_of_run();
    for (uint64_t round = 0; round < 150 && !HasFailure(); ++round) {
      SCOPED_TRACE("seed " + std::to_string(first) + ", round " + std::to_string(round));
      name_ = std::to_string(round / 2);
      test::Schedule schedule(first + round);
      test::Random& random = schedule.random();
      std::vector<test::Process*> running;
      running.reserve(sessions.size());
      for (Session& session : sessions)
        running.push_back(
            &schedule.spawn(static_cast<int>(running.size()), [&] { body(session, random); }));
      test::Process& victim = *running[0];
      const uint64_t death = round % 2 ? random.below(4000) : UINT64_MAX;
      while (!running.empty() && !HasFailure()) {
        test::Process& process = *running[random.below(running.size())];
        for (uint64_t n = 1 + random.below(uint64_t{2} << random.below(10));
             n > 0 && process.can_run(); --n)
          schedule.step(process);
        if (schedule.now() >= death) schedule.kill(victim);
        ASSERT_LT(schedule.now(), 5'000'000u) << "a caller waits for ever";
        look();
        std::erase_if(running, [](const test::Process* each) { return !each->can_run(); });
      }
      EXPECT_EQ(schedule.failure(), "");
      sessions[0] = must(book_.open_session());
      look();
      step_boot_clock(kLong.count());
    }
  }

  std::string name_;
};

TEST_F(LeaseSchedules, HoldersNeverExceedThePermits) {
  const auto body = [&](Session& session, test::Random& random) {
    for (int i = 0; i < 3; ++i) {
      const uint32_t permits = random.one_in(3) ? 1 : 2;
      const auto grant =
          session.try_acquire(name_, {.ttl = kLong, .detached = true, .permits = permits});
      const Code code = code_of(grant);
      EXPECT_TRUE(grant || code == Code::lease_held || code == Code::lease_expired)
          << code_name(code);
      if (random.one_in(6)) step_boot_clock(kLong.count());
      if (random.one_in(6)) (void)session.revoke(name_);
      if (grant && random.one_in(3)) (void)session.renew(grant->lease, kLong);
      if (grant && random.one_in(3)) (void)session.downgrade(grant->lease, 2);
      if (grant && random.one_in(2)) {
        EXPECT_NE(code_of(session.release(grant->lease)), Code::damaged);
      }
    }
  };
  Position seen;
  explore(body, [&] {
    if (seen == book_.position()) return;
    seen = book_.position();
    uint32_t weight = 0, holders = 0;
    for (const LeaseInfo& holder : book_.leases())
      if (holder.name == name_) weight += holder.shared ? 1 : 2, ++holders;
    EXPECT_LE(weight, 2u);
    EXPECT_EQ(book_.lease_holders(name_).size(), holders);
  });
}

// Each step appends a letter to both values, and no two steps may replace the same version.
TEST_F(LeaseSchedules, StepsReadConsistentlyAndLoseNoUpdate) {
  std::set<std::pair<std::string, Position>> replaced;
  const auto body = [&](Session& session, test::Random&) {
    Position former;
    must(session.change_leases([&](LeaseStep& step) {
      const auto a = step.read(name_ + "a"), b = step.read(name_ + "b");
      if (!a || !b) return;
      EXPECT_EQ(a->value, b->value);
      former = a->version;
      for (const char* suffix : {"a", "b"}) step.grant(name_ + suffix, a->value + "x", kLong);
    }));
    EXPECT_TRUE(replaced.emplace(name_, former).second) << "two steps replaced one state";
  };
  explore(body, [&] {
    const auto a = book_.lease(name_ + "a"), b = book_.lease(name_ + "b");
    EXPECT_EQ(a ? a->lease.token : Position{}, b ? b->lease.token : Position{});
  });
}

// The release is placed before each memory access of the wait in turn. The waiter must always get
// the lease without relying on its own polling.
TEST_F(LeaseSchedules, NoWakeUpIsLost) {
  Session waiter = must(book_.open_session());
  bool is_asleep = false;
  for (uint64_t accesses = 0; !is_asleep && !HasFailure(); ++accesses) {
    const Lease held = take("a");
    test::Schedule schedule;
    test::Process& process = schedule.spawn(0, [&] {
      must(waiter.release(must(waiter.wait_acquire("a", {.ttl = kLong}, kPatient)).lease));
    });
    while (schedule.now() < accesses && !is_asleep) {
      schedule.step(process);
      is_asleep = process.site.fault == base::FaultPoint::lease_waiting;
    }
    must(session_.release(held));
    const int64_t began = monotonic_ns();
    EXPECT_TRUE(schedule.finish(process));
    EXPECT_LT(std::chrono::nanoseconds(monotonic_ns() - began), kPatient / 2) << accesses;
  }
}

}  // namespace
}  // namespace casbook::lease_schedules_test
