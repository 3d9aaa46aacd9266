// Tests LeaseHandle: renewal, notification of a lost lease, and release.
#include <filesystem>
#include "support/lease_book.h"

namespace casbook::lease_handles_test {
namespace {

using namespace test_support;
using namespace std::chrono_literals;

class LeaseHandles : public LeaseBook {
 protected:
  LeaseHandle hold(const std::string& name, uint32_t permits = 1) {
    return must(
        LeaseHandle::acquire(session_, name, {.ttl = kLong, .permits = permits},
                             {.on_change = [this](LeaseState state) { told_.push_back(state); }}));
  }
  static void pass(LeaseHandle& handle, std::chrono::milliseconds time) {
    step_boot_clock(time.count());
    handle.tend();
  }

  std::vector<LeaseState> told_;
};

// Only a handle renews its lease. A lease that was acquired without one still expires.
TEST_F(LeaseHandles, RenewsWithoutAThreadAndReleasesAtItsEnd) {
  const auto threads = [] {
    return std::distance(std::filesystem::directory_iterator("/proc/self/task"), {});
  };
  const auto before = threads();
  const Lease plain = take("plain");
  for (const uint32_t permits : {1u, 2u}) {
    LeaseHandle handle = hold("a", permits);
    EXPECT_LE(threads(), before);
    EXPECT_EQ(code_of(LeaseHandle::acquire(session_, "a", {})), Code::lease_held);
    for (int i = 0; i < 10; ++i) pass(handle, 20min);
    EXPECT_GT(handle.remaining(), 50min);
    EXPECT_EQ(pay_under(handle.lease()), kDone);
    EXPECT_FALSE(handle.stop_token().stop_requested());
  }
  EXPECT_TRUE(told_.empty());
  EXPECT_EQ(code_of(book_.lease("a")), Code::lease_missing);
  EXPECT_EQ(state_of("plain", plain), LeaseState::expired);
}

// A holder must learn of each kind of loss, and its late release must not free another's lease.
TEST_F(LeaseHandles, ReportsWhyItWasLostAndNeverReleasesTheNextHolder) {
  LeaseHandle revoked = hold("a"), superseded = hold("b"), expired = hold("c");
  must(session_.request_release("a", {.grace = 10min}));
  EXPECT_LE(revoked.remaining(), 10min);
  EXPECT_TRUE(revoked.stop_token().stop_requested());
  must(session_.revoke("a"));
  revoked.tend();
  must(session_.change_leases([](LeaseStep& step) { step.grant("b", "", kNoEnd); }));
  EXPECT_EQ(superseded.state(), LeaseState::superseded);
  pass(expired, kLong);
  EXPECT_EQ(told_, (std::vector{LeaseState::revoking, LeaseState::revoked, LeaseState::superseded,
                                LeaseState::expired}));
  EXPECT_EQ(code_of(superseded.release()), Code::lease_superseded);
  EXPECT_EQ(try_take("b"), Code::lease_held);
}

// Failed renewals put the lease in doubt after half its TTL, and a successful one restores it.
TEST_F(LeaseHandles, RetriesRenewalsThatFail) {
  LeaseHandle handle = hold("a");
  must(book_.set_quarantine(true));
  pass(handle, 20min);
  EXPECT_TRUE(told_.empty());
  pass(handle, 11min);
  EXPECT_TRUE(handle.stop_token().stop_requested());
  must(book_.set_quarantine(false));
  handle.tend();
  EXPECT_EQ(told_, (std::vector{LeaseState::in_doubt, LeaseState::held}));
}

// A holder must notice the expiry by its own clock, even if a failover has extended the lease.
TEST_F(LeaseHandles, ExpiresByItsOwnClockAndThenStopsRenewing) {
  LeaseHandle handle = hold("a");
  must(session_.renew(handle.lease(), 5h));  // as a failover does
  const Position before = book_.position();
  pass(handle, kLong);
  pass(handle, 1min);
  EXPECT_EQ(handle.state(), LeaseState::expired);
  EXPECT_EQ(handle.remaining(), 0s);
  EXPECT_EQ(book_.position(), before);
}

TEST_F(LeaseHandles, ThreadsRenewAndReportStateChanges) {
  std::promise<LeaseState> told;
  LeaseHandle handle = must(LeaseHandle::acquire(
      session_, "a", {.ttl = kLong},
      {.thread = true, .on_change = [&](LeaseState state) { told.set_value(state); }}));
  must(session_.set_ttl(handle.lease(), 10min));
  EXPECT_TRUE(await([&] { return must(book_.lease("a")).remaining > 30min; }));
  auto news = told.get_future();
  must(session_.request_release("a", {.grace = kLong}));
  EXPECT_EQ(answer_of(news), LeaseState::revoking);
}

TEST_F(LeaseHandles, ThreadsAreSharedByAllLeasesAndSurviveABlockedCallback) {
  CreateOptions large = options();
  large.leases = 400;
  large.sessions = 2;
  SmallBook book(large);
  std::promise<void> told;
  std::promise<void> may_return;
  const auto block = [&](LeaseState) {
    told.set_value();
    may_return.get_future().wait();
  };
  std::vector<LeaseHandle> handles;
  while (handles.size() < 200)
    handles.push_back(must(LeaseHandle::acquire(book.session, std::to_string(handles.size()),
                                                {.ttl = kLong}, {true, block})));
  must(book.session.revoke("0"));
  told.get_future().wait();
  must(book.session.set_ttl(handles[199].lease(), 10min));
  EXPECT_TRUE(await([&] { return must(book.book.lease("199")).remaining > 30min; }));
  EXPECT_LT(std::distance(std::filesystem::directory_iterator("/proc/self/task"), {}), 10);
  may_return.set_value();
  handles.clear();
  EXPECT_EQ(book.book.activity().sessions, 1U);
}

// A renewal that races with the release must not revive the lease.
TEST_F(LeaseHandles, ThreadsNeverReviveAReleasedLease) {
  for (int i = 0; i < 100; ++i) {
    auto handle = LeaseHandle::acquire(session_, "a", {.ttl = 2ms}, {.thread = true});
    if (!handle) continue;  // it was over before the call returned
    sleep_us(i * 10);
    must(handle->release());
    EXPECT_TRUE(has_ended(handle->state()));
    ASSERT_EQ(code_of(book_.lease("a")), Code::lease_missing);
  }
}

// Holding many leases must not require a thread or a session for each.
TEST_F(LeaseHandles, OneSessionRenewsThousandsOfLeases) {
  CreateOptions large = options();
  large.leases = 3000;
  SmallBook book(large);
  std::vector<LeaseHandle> handles;
  while (handles.size() < large.leases)
    handles.push_back(
        must(LeaseHandle::acquire(book.session, std::to_string(handles.size()), {.ttl = kLong})));
  for (int round = 0; round < 2; ++round) {
    step_boot_clock(40 * 60'000);
    for (LeaseHandle& handle : handles) handle.tend();
  }
  EXPECT_EQ(book.book.activity().leases_held, large.leases);
  handles.clear();
  EXPECT_TRUE(book.book.leases().empty());
}

}  // namespace
}  // namespace casbook::lease_handles_test
