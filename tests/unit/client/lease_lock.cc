// The lockable of <casbook/client_lock.h>, on a book in memory.
#include <casbook/client_lock.h>

#include "support/lease_book.h"

namespace casbook::client::lease_lock_test {
namespace {

using namespace std::chrono_literals;
using test_support::await;
using test_support::code_of;
using test_support::must;

template <class Work>
auto in_thread(Work work) {
  return std::async(std::launch::async, work);
}

template <class Work>
Code code_thrown_by(Work work) {
  try {
    work();
  } catch (const BadResultAccess& thrown) {
    return thrown.error().code;
  }
  return {};
}

class LeaseLockThreads : public testing::Test {
 protected:
  Position take_turn() {
    const std::unique_lock held(lock_);
    return lock_.fence().token;
  }

  bool is_free() {
    return in_thread([this] { return std::unique_lock(lock_, std::try_to_lock).owns_lock(); })
        .get();
  }

  void await_waiter() const {
    EXPECT_TRUE(await([this] { return book_.activity().lease_waiters > 0; }));
  }

  test_support::ScratchDirectory directory_;
  Book book_ = must(Book::create(
      "book", {.directory = directory_.path(), .payments = 4000, .sessions = 8, .records = 4096}));
  Client client_ =
      must(Client::open("book", {.level = Level::memory, .directory = directory_.path()}));
  LeaseLock lock_{client_, "job", {.ttl = 1h, .value = "run 17"}};
};

TEST_F(LeaseLockThreads, IsReenteredByItsThreadThroughAnyObject) {
  std::unique_lock outer(lock_);
  const Position token = lock_.fence().token;
  EXPECT_EQ(take_turn(), token);
  EXPECT_GT(lock_.lease().remaining(), 50min);
  EXPECT_TRUE(book_.leases().at(0).value.ends_with(" run 17"));
  LeaseLock same(client_, "job");
  std::unique_lock inner(same, 1min);
  EXPECT_EQ(same.fence().token, token);
  EXPECT_TRUE(outer.release()->unlock_and_check());
  EXPECT_FALSE(is_free());
  inner.unlock();
  EXPECT_TRUE(is_free());
  EXPECT_EQ(code_thrown_by([&] { lock_.fence(); }), Code::lease_missing);
}

TEST_F(LeaseLockThreads, ExcludesOtherThreads) {
  int count = 0;
  const auto add = [&] {
    for (int i = 0; i < 50; ++i) {
      const std::unique_lock held(lock_);
      const int seen = count;
      std::this_thread::yield();
      count = seen + 1;
    }
  };
  for (auto& thread : std::array{in_thread(add), in_thread(add), in_thread(add)}) thread.get();
  EXPECT_EQ(count, 150);
}

TEST_F(LeaseLockThreads, EndsAWaitAtItsTimeOrAtAStop) {
  std::unique_lock held(lock_);
  in_thread([&] {
    EXPECT_FALSE(lock_.try_lock_for(std::chrono::hours::min()));
    const auto end = std::chrono::steady_clock::now() + 20ms;
    EXPECT_FALSE(lock_.try_lock_until(end));
    EXPECT_GE(std::chrono::steady_clock::now(), end);
  }).get();
  std::stop_source stop;
  auto stopped = in_thread([&] { return lock_.try_lock_for(kNoEnd, stop.get_token()); });
  await_waiter();
  auto patient = in_thread([&] {
    return std::unique_lock(lock_, std::chrono::system_clock::time_point::max()).owns_lock();
  });
  stop.request_stop();
  EXPECT_FALSE(stopped.get());
  held.unlock();
  EXPECT_TRUE(patient.get());
}

TEST_F(LeaseLockThreads, ReportsALostLeaseAndDoesNotReenterIt) {
  std::unique_lock outer(lock_);
  lock_.lock();
  const HeldLease lost = lock_.lease();
  must(must(book_.open_session(Level::memory)).revoke("job"));
  EXPECT_TRUE(lost.wait_for_loss());
  EXPECT_EQ(code_thrown_by([&] { lock_.lock(); }), Code::lease_expired);
  EXPECT_GT(in_thread([&] { return take_turn(); }).get(), lost.fence().token);
  EXPECT_EQ(code_of(lock_.unlock_and_check()), Code::lease_expired);
  outer.unlock();
  EXPECT_GT(take_turn(), lost.fence().token);
}

TEST_F(LeaseLockThreads, IsTakenAnewOnceItsLossHasBeenReported) {
  lock_.lock();
  const HeldLease lost = lock_.lease();
  must(must(book_.open_session(Level::memory)).revoke("job"));
  EXPECT_TRUE(await([&] { return has_ended(lost.state()); }));
  EXPECT_EQ(code_thrown_by([&] { lock_.lock(); }), Code::lease_expired);
  EXPECT_GT(take_turn(), lost.fence().token);
  EXPECT_EQ(lock_.fence().token, lost.fence().token);
  EXPECT_EQ(code_of(lock_.unlock_and_check()), Code::lease_expired);
  EXPECT_EQ(code_of(lock_.unlock_and_check()), Code::lease_missing);
}

TEST_F(LeaseLockThreads, IsReleasedWhenItsThreadOrItsObjectEnds) {
  // A copy of the lease must not keep it, and the next thread may get the same ID.
  for (int round = 0; round < 3; ++round) {
    std::optional<HeldLease> copy;
    std::thread([&] {
      lock_.lock();
      lock_.lock();
      copy = lock_.lease();
    }).join();
    EXPECT_GT(in_thread([&] { return take_turn(); }).get(), copy->fence().token);
  }
  auto other = std::make_unique<LeaseLock>(client_, "job", LockOptions{.ttl = 1h});
  other->lock();
  const HeldLease copy = other->lease();
  in_thread([&] { other.reset(); }).get();
  EXPECT_GT(take_turn(), copy.fence().token);
}

TEST_F(LeaseLockThreads, TakesSeveralNamesOrNone) {
  LeaseLock all(client_, {"zone", "job", "area", "zone"}, {.ttl = 1h});
  std::unique_lock one(lock_);
  EXPECT_FALSE(in_thread([&] { return all.try_lock_for(20ms); }).get());
  EXPECT_TRUE(await([&] { return book_.leases().size() == 1; }));

  std::unique_lock held(all);
  const std::vector<Fence> fences = all.lease().fences();
  ASSERT_EQ(fences.size(), 3U);
  EXPECT_EQ(std::tuple(fences[0].lease, fences[1].token, fences[2].lease),
            std::tuple("area", lock_.fence().token, "zone"));
  EXPECT_EQ(Transfer::payment("1", "EUR").guard(all.lease()).guards.size(), 3U);
  EXPECT_EQ(code_thrown_by([&] { all.fence(); }), Code::bad_argument);
  one.unlock();
  EXPECT_FALSE(is_free());
  EXPECT_TRUE(held.release()->unlock_and_check());
  EXPECT_TRUE(book_.leases().empty());
}

TEST_F(LeaseLockThreads, LosesAllItsNamesWithOne) {
  LeaseLock both(client_, {"area", "job"}, {.ttl = 1h});
  both.lock();
  must(must(book_.open_session(Level::memory)).revoke("area"));
  EXPECT_TRUE(both.lease().wait_for_loss());
  EXPECT_TRUE(await([&] { return has_ended(both.lease().state()) && is_free(); }));
  EXPECT_EQ(both.lease().state(), LeaseState::revoked);
  EXPECT_EQ(code_of(both.unlock_and_check()), Code::lease_expired);
}

TEST_F(LeaseLockThreads, BeginsAgainIfANameIsLostDuringItsWait) {
  std::unique_lock later(lock_);
  auto waiter = in_thread([&] {
    LeaseLock both(client_, {"area", "job"}, {.ttl = 1h});
    const std::unique_lock held(both);
    return std::pair(both.lease().state(), both.lease().fences()[0].token);
  });
  await_waiter();
  const Position lost = must(book_.lease("area")).lease.token;
  must(must(book_.open_session(Level::memory)).revoke("area"));
  later.unlock();
  const auto [state, token] = waiter.get();
  EXPECT_EQ(state, LeaseState::held);
  EXPECT_GT(token, lost);
}

// Each round of std::scoped_lock that fails takes one lease. The test counts rounds, and not time.
TEST_F(LeaseLockThreads, LetsScopedLockAndOppositeOrdersMakeProgress) {
  struct Counted {
    void lock() { ++rounds, inner.lock(); }
    bool try_lock() { return inner.try_lock(); }
    void unlock() { inner.unlock(); }

    LeaseLock inner;
    std::atomic<int>& rounds;
  };
  constexpr int kThreads = 8, kTurns = 25;
  std::atomic<int> rounds = 0;
  std::array<Counted, 2> locks{{{{client_, "a"}, rounds}, {{client_, "b"}, rounds}}};
  LeaseLock forward(client_, {"a", "b"}), backward(client_, {"b", "a"});
  std::atomic<int> inside = 0;
  const auto work = [&] {
    EXPECT_EQ(++inside, 1);
    std::this_thread::sleep_for(100us);
    --inside;
  };
  const auto run_threads = [&](auto take_turn) {
    std::array<std::future<void>, kThreads> threads;
    for (int thread = 0; thread < kThreads; ++thread)
      threads.at(thread) = in_thread([=] {
        for (int turn = 0; turn < kTurns; ++turn) take_turn(thread % 2);
      });
  };
  run_threads([&](int first) {
    const std::scoped_lock held(locks[first], locks[1 - first]);
    work();
  });
  EXPECT_LE(rounds, 3 * kThreads * kTurns);
  run_threads([&](int first) {
    const std::unique_lock held(first == 0 ? forward : backward);
    work();
  });
}

TEST_F(LeaseLockThreads, ThrowsIfARetryCannotHelp) {
  using Names = std::vector<std::string>;
  for (const Names& names :
       {Names{}, Names{""}, Names{"casbook~1"}, Names{std::string(257, 'n')}, Names(17, "n")})
    EXPECT_EQ(code_thrown_by([&] { LeaseLock(client_, names).lock(); }), Code::bad_argument);
  lock_.lock();
  auto waiter = in_thread([&] { return code_thrown_by([&] { lock_.lock(); }); });
  await_waiter();
  client_.close();
  EXPECT_EQ(waiter.get(), Code::wait_cancelled);
  EXPECT_EQ(code_of(lock_.unlock_and_check()), Code::lease_expired);
}

}  // namespace
}  // namespace casbook::client::lease_lock_test
