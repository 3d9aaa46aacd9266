// Tests each kind of lease across a failover, and a lease handle on the host whose daemon was
// killed.
#include "stress/support/cluster_fixture.h"
#include "support/lease_kinds.h"

namespace casbook::cluster_leases_test {
namespace {

using namespace test_support;
using namespace std::chrono_literals;

using ClusterLeases = ClusterFaults;

// The new leader must keep and renew leases, and the former leader's host must not grant any.
TEST_F(ClusterLeases, EachKindGuardsPaymentsAfterAFailover) {
  begin(3);
  if (IsSkipped() || HasFatalFailure()) return;
  run_->stop_payers();
  Shared<LeaseKinds> kinds;
  const auto grant = [&](Book& book, Session& session) {
    for (const LeaseInfo& left : book.leases()) (void)session.revoke(left.name);
    kinds->grant(session, 5h);
    must(book.wait(kinds->last(), Level::durable, 30s));
  };
  ASSERT_TRUE(on_leader(grant, 3)) << run_->all_events();
  const uint32_t former = leader_;
  run_->daemons().kill(former);
  ASSERT_NE(run_->await_leader(former), 0u) << run_->all_events();
  EXPECT_TRUE(run_->on_host(former, [&] {
    Book book = must(Book::attach(run_->book()));
    Session session = must(book.open_session(Level::memory));
    require(!LeaseHandle::acquire(session, "alone", {.ttl = 1h}), "granted without a majority");
  }));
  const auto go_on = [&](Book& book, Session& session) {
    kinds->expect_kept(book, Level::durable);
    LeaseHandle handle = must(LeaseHandle::acquire(session, "tended", {.ttl = 1h}));
    step_boot_clock(20 * 60'000);
    require(await([&] { return handle.tend(), handle.remaining() > 50min; }), "not renewed");
  };
  EXPECT_TRUE(on_leader(go_on, 3)) << run_->all_events();
}

}  // namespace
}  // namespace casbook::cluster_leases_test
