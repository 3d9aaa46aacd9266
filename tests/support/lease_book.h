// A small book for tests of leases, and callers that wait in threads of their own.
#pragma once

#include <future>

#include <gtest/gtest.h>

#include "lease/lines.h"
#include "support/child_process.h"
#include "support/small_book.h"

namespace casbook::test_support {

class LeaseBook : public testing::Test {
 public:
  ~LeaseBook() override { lease::line_time_factor = 1; }

 protected:
  using Waiting = std::future<Result<Grant>>;
  static constexpr std::chrono::milliseconds kLong = std::chrono::hours(1), kPatient{40'000};

  // Waiters never look by themselves and are never passed over: a lost wake-up fails the test, and
  // a busy machine changes no order.
  LeaseBook() { lease::line_time_factor = 100'000; }

  static CreateOptions options() {
    CreateOptions options = small_options();
    options.sessions = 16, options.payments = 4000;
    return options;
  }
  Lease take(std::string_view name, uint32_t permits = 1, std::chrono::milliseconds ttl = kLong) {
    return must(session_.try_acquire(name, {.ttl = ttl, .detached = true, .permits = permits}))
        .lease;
  }
  Code try_take(std::string_view name, uint32_t permits = 1) {
    return code_of(
        session_.try_acquire(name, {.ttl = kLong, .detached = true, .permits = permits}));
  }
  Code pay_under(const Lease& lease) {
    return code_of(session_.pay(
        Payment(small_.fresh_id()).debit(small_.world, 1).credit(payee_, 1).guard(lease)));
  }
  LeaseState state_of(std::string_view name, const Lease& lease) const {
    return must(book_.lease_status(name, lease.token)).state;
  }
  uint64_t waiters() const { return book_.activity().lease_waiters; }
  void await_waiters(uint64_t count) const {
    EXPECT_TRUE(await([&] { return waiters() == count; }));
  }
  // Runs work(Session&) in a thread.
  template <class Work>
  auto beside(Work work) {
    return std::async(
        std::launch::async,
        [work = std::move(work), session = must(book_.open_session(Level::memory))]() mutable {
          return work(session);
        });
  }
  // Returns once it stands in line.
  Waiting queue(const std::string& name, AcquireOptions options = {}) {
    const uint64_t before = waiters();
    options.ttl = kLong, options.detached = true;
    Waiting waiting =
        beside([=](Session& session) { return session.wait_acquire(name, options, kPatient); });
    await_waiters(before + 1);
    return waiting;
  }
  template <class T>
  static T answer_of(std::future<T>& waiting) {
    EXPECT_EQ(waiting.wait_for(kPatient / 2), std::future_status::ready) << "it was not woken";
    return waiting.get();
  }
  static Lease granted(Waiting& waiting) { return must(answer_of(waiting)).lease; }
  void TearDown() override {
    const CheckReport report = small_.attach().check();
    EXPECT_TRUE(report.ok) << testing::PrintToString(report.problems);
  }

  SmallBook small_{options()};
  Book& book_ = small_.book;
  Session& session_ = small_.session;
  Account payee_ = small_.open("payee");
};

}  // namespace casbook::test_support
