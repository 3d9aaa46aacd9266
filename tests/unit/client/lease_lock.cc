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

TEST_F(LeaseLockThreads, ThrowsIfARetryCannotHelp) {
  EXPECT_EQ(code_thrown_by([&] { LeaseLock(client_, "").lock(); }), Code::bad_argument);
  lock_.lock();
  auto waiter = in_thread([&] { return code_thrown_by([&] { lock_.lock(); }); });
  await_waiter();
  client_.close();
  EXPECT_EQ(waiter.get(), Code::wait_cancelled);
  EXPECT_EQ(code_of(lock_.unlock_and_check()), Code::lease_expired);
}

}  // namespace
}  // namespace casbook::client::lease_lock_test
