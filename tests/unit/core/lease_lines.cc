// Tests that waiters are served in order of arrival, also when some give up, die or are paused.
#include "support/lease_book.h"
#include "support/strike.h"
#include "unit/support/interruption.h"

namespace casbook::lease_lines_test {
namespace {

using namespace test_support;
using namespace std::chrono_literals;

class LeaseWaitOrder : public LeaseBook {
 protected:
  Child queue_process(const Strike& strike = {.nth = UINT64_MAX}) {
    const uint64_t before = waiters();
    Child child([&] {
      Book book = small_.attach();
      Session session = must(book.open_session());
      arm(strike);
      must(session.release(must(session.wait_acquire("a", {.ttl = kLong}, kPatient)).lease));
    });
    await_waiters(before + 1);
    return child;
  }
  static constexpr Strike kStopped{base::FaultPoint::lease_waiting, 1, SIGSTOP};

  Lease held_ = take("a");
};

// The order of arrival decides who is next, regardless of the waiters' session slots.
TEST_F(LeaseWaitOrder, ThreadsAreWokenAndServedInTheOrderInWhichTheyCame) {
  std::vector<Waiting> line;
  std::vector<Session> lower;  // later waiters get lower session slots
  while (lower.size() < 6) lower.push_back(must(book_.open_session()));
  for (uint64_t i = 1; i <= 6; ++i, lower.pop_back()) line.push_back(queue("a", {.owner_id = i}));
  const LeaseInfo info = must(book_.lease("a"));
  ASSERT_EQ(info.line.size(), 6u);
  for (uint64_t i = 0; i < 6; ++i) {
    EXPECT_EQ(info.line[i].owner_id, i + 1);
    EXPECT_EQ(info.line[i].pid, getpid());
    EXPECT_GT(info.line[i].waited, 0s);
    must(session_.release(held_));
    held_ = granted(line[i]);
  }
  EXPECT_EQ(waiters(), 0u);
}

TEST_F(LeaseWaitOrder, ANewcomerDoesNotPassAWaiter) {
  Child first = queue_process(kStopped);
  ASSERT_TRUE(first.await_stopped());
  must(session_.release(held_));
  EXPECT_EQ(try_take("a"), Code::lease_held);
  EXPECT_EQ(try_take("a", 2), Code::lease_held);
  const std::string_view both[] = {"b", "a"};
  EXPECT_EQ(code_of(session_.wait_acquire_all(both)), Code::lease_held);
  must(session_.change_leases([](LeaseStep& step) { EXPECT_TRUE(must(step.read("a")).awaited); }));
  EXPECT_EQ(try_take("b"), kDone);
  first.signal(SIGCONT);
  EXPECT_TRUE(first.succeeded());
}

// A wait that timed out or was cancelled must leave nothing that delays later waiters.
TEST_F(LeaseWaitOrder, ThreadsThatGiveUpLeaveAtOnce) {
  std::stop_source stop;
  Waiting first = queue("a", {.stop = stop.get_token()}), second = queue("a");
  for (int i = 0; i < 40; ++i)
    EXPECT_EQ(code_of(session_.wait_acquire("a", {}, 1ms)), Code::wait_timeout);
  stop.request_stop();
  EXPECT_EQ(code_of(answer_of(first)), Code::wait_cancelled);
  EXPECT_EQ(waiters(), 1u);
  must(session_.release(held_));
  granted(second);
}

// Neither killed waiters nor a jump of the wall clock may keep a live waiter from the lease.
TEST_F(LeaseWaitOrder, AReleaseSkipsDeadWaitersDespiteAWallClockJump) {
  std::vector<Child> dead;
  while (dead.size() < 4) dead.push_back(queue_process());
  step_wall_clock(86'400'000);
  Waiting living = queue("a");
  dead.clear();
  must(session_.release(held_));
  granted(living);
}

TEST_F(LeaseWaitOrder, AStoppedWaiterIsPassedOverAndKeepsItsPlace) {
  lease::line_time_factor = 1;
  Child stopped([&] {
    Book book = small_.attach();
    Session session = must(book.open_session());
    Interruption stop(base::FaultPoint::lease_waiting, [] {
      raise(SIGSTOP);
      lease::line_time_factor = 100'000;
    });
    must(session.wait_acquire("a", {.ttl = kLong, .detached = true}, kPatient));
  });
  ASSERT_TRUE(stopped.await_stopped());
  must(session_.release(held_));
  held_ = must(session_.wait_acquire("a", {.ttl = kLong}, kPatient)).lease;
  lease::line_time_factor = 100'000;
  Waiting later = queue("a");
  stopped.signal(SIGCONT);
  await_waiters(2);
  must(session_.release(held_));
  EXPECT_TRUE(stopped.succeeded());
  must(session_.revoke("a"));
  granted(later);
}

TEST_F(LeaseWaitOrder, AShortenedTtlWakesTheFirstWaiter) {
  Waiting first = queue("a");
  (void)session_.set_ttl(held_, 20ms);  // a busy machine answers lease_expired
  granted(first);
}

// Timeouts that race with grants must neither exceed the permits nor leak one.
TEST_F(LeaseWaitOrder, ThreadsNeverHoldMoreThanThePermits) {
  for (const uint32_t permits : {1u, 3u}) {
    base::AtomicU64 inside{};
    std::vector<std::future<void>> threads;
    while (threads.size() < 6)
      threads.push_back(beside([&](Session& session) {
        for (int i = 0; i < 60; ++i) {
          const auto grant = session.wait_acquire(
              "b", {.ttl = kLong, .detached = true, .permits = permits}, i % 4 ? kPatient : 1ms);
          if (!grant && i % 4 == 0) continue;
          inside.add_relaxed(1);
          sleep_us(50);
          EXPECT_LE(inside.load_relaxed(), permits);
          inside.add_relaxed(UINT64_MAX);
          must(session.release(must(grant).lease));
        }
      }));
    for (auto& thread : threads) answer_of(thread);
    EXPECT_TRUE(book_.lease_holders("b").empty());
  }
}

}  // namespace
}  // namespace casbook::lease_lines_test
