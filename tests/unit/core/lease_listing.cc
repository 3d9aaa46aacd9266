// Tests what a book stores and reports about its leases.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <sys/inotify.h>
#include "daemon/metrics/figures.h"
#include "daemon/serving/resize_request.h"
#include "support/lease_book.h"
#include "support/lease_kinds.h"

namespace casbook::lease_listing_test {
namespace {

using namespace test_support;
using namespace std::chrono_literals;

using testing::HasSubstr;

class LeaseListing : public LeaseBook {
 protected:
  std::shared_ptr<api::Core> open_core() const {
    return must(api::open_core(small_.directory.path(), "book", arena::Access::read_write));
  }
};

TEST_F(LeaseListing, AValueIsKeptByteForByteAtEveryLength) {
  for (const size_t name_bytes : {1u, 8u, 63u, 64u}) {
    const std::string name(name_bytes, 'n');
    std::string value;
    while (name_bytes + value.size() <= kLeaseTextBytesMax)
      value += static_cast<char>(value.size() * 37);
    EXPECT_THAT(session_.try_acquire(name, {.value = value}).error().detail, HasSubstr("144"));
    while (!value.empty()) {
      value.pop_back();
      const Grant grant = must(session_.try_acquire(name, {.ttl = kLong, .value = value}));
      ASSERT_EQ(must(book_.lease(name)).value, value);
      ASSERT_EQ(must(must(book_.read_log(grant.position)).next())->value, value);
      must(session_.release(grant.lease));
    }
  }
  EXPECT_EQ(code_of(book_.lease(std::string(5000, 'n'))), Code::lease_missing);
}

TEST_F(LeaseListing, ReportsGrantTimeAndDeadlineAsTheTtlChanges) {
  const int64_t before = base::wall_clock_ms();
  const Lease lease = take("a", 1, kNoEnd);
  const int64_t after = base::wall_clock_ms();
  step_boot_clock(kLeaseTtlMax.count());
  step_wall_clock(kLong.count());
  EXPECT_EQ(must(session_.renew(lease, 1s)).remaining, kNoEndRemaining);
  EXPECT_EQ(must(book_.lease("a")).until_ms, 0);
  EXPECT_EQ(must(session_.set_ttl(lease, kLong)).lease, lease);
  const LeaseInfo info = must(book_.lease("a"));
  EXPECT_TRUE(before <= info.since_ms && info.since_ms <= after);
  EXPECT_LT(std::abs(info.until_ms - after - 2 * kLong.count()), 60'000);
  step_boot_clock(kLong.count());
  EXPECT_EQ(try_take("a"), kDone);
}

TEST_F(LeaseListing, StatusAndMetricsTellHeldFromExpired) {
  for (int i = 0; i < 18; ++i) take(std::to_string(i));
  step_boot_clock(kLong.count());
  const Lease lease = must(session_.try_acquire("a", {.ttl = kLong, .value = "job\xff"})).lease;
  [[maybe_unused]] const Waiting waiter = queue("a");
  const BookStatus status = book_.status();
  EXPECT_EQ(status.leases_held, 1u);
  EXPECT_EQ(status.leases_expired, 18u);
  EXPECT_GT(status.lease_wait_longest, 0s);
  const std::string page = daemon::format_metrics("b", open_core(), {.is_logged_in = true});
  EXPECT_THAT(page, HasSubstr("casbook_leases_expired{book=\"b\"} 18"));
  EXPECT_THAT(page, HasSubstr("casbook_lease_waiters{book=\"b\"} 1"));
  EXPECT_THAT(page, HasSubstr(R"(lease_holder_since_seconds{book="b",lease="a",value="job%FF")"));
  must(session_.release(lease));
}

TEST_F(LeaseListing, EachKindOutlivesAResize) {
  LeaseKinds kinds;
  kinds.grant(session_);
  kinds.expect_kept(book_, Level::memory);
  for (const uint64_t leases : {300u, 2u}) {
    must(daemon::resize(small_.directory.path(), "book", {.leases = leases}));
    Book next = small_.attach();
    kinds.expect_kept(next, Level::memory);
  }
}

TEST_F(LeaseListing, TheCheckCountsShares) {
  take("a", 2);
  const auto core = open_core();
  base::AtomicU64& holder = core->store.cell(take("a", 2).place).word(lease::kHolder).lo;
  holder.store_relaxed(0);
  EXPECT_THAT(book_.check().problems, testing::Contains(HasSubstr("counts 2 shares, but has 1")));
  holder.store_relaxed(lease::kDetached);
}

TEST_F(LeaseListing, AFailedTryAcquireOpensNoFile) {
  Book other = small_.attach();
  must(must(other.open_session()).try_acquire("a", {.ttl = kLong}));
  EXPECT_EQ(try_take("a"), Code::lease_held);
  const arena::OsFile opens(inotify_init1(IN_NONBLOCK));
  if (inotify_add_watch(opens.fd(), book_.status().path.c_str(), IN_OPEN) < 0)
    GTEST_SKIP() << "no inotify";
  EXPECT_EQ(try_take("a"), Code::lease_held);
  char events[256];
  EXPECT_LT(read(opens.fd(), events, sizeof events), 0);
}

TEST_F(LeaseListing, ReusedDescriptorsDoNotMakeAHolderLookDead) {
  must(session_.try_acquire("a", {.ttl = kLong}));
  Child host([&] {
    Book book = small_.attach();
    Session session = must(book.open_session());
    require(code_of(session.try_acquire("a")) == Code::lease_held, "not held");
    const int other = open("/dev/null", O_RDONLY);
    for (int fd = 3; fd < 64; ++fd) dup2(other, fd);
    require(code_of(session.try_acquire("a")) == Code::lease_held, "taken from the living");
  });
  EXPECT_TRUE(host.succeeded());
}

}  // namespace
}  // namespace casbook::lease_listing_test
