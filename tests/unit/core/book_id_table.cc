// Tests the table of payment IDs: its chains, how full it is, and what happens when it is full.
#include <cmath>
#include <vector>

#include <gmock/gmock.h>

#include "api/plan.h"
#include "book/ids/table_fill.h"
#include "support/dated_id.h"
#include "support/id_table.h"
#include "support/spilled_book.h"
#include "unit/support/interruption.h"

namespace casbook::book_id_table_test {
namespace {

using namespace test_support;
using testing::HasSubstr;

constexpr int64_t kSecond = 1000;
constexpr int64_t kYear = 365ll * 24 * 3600 * kSecond;
constexpr int kInBucket = commit::kIdEntriesMax;
constexpr int kInSmallestTable = 32 * kInBucket;

CreateOptions options_for(uint64_t payments) {
  CreateOptions options = small_options();
  options.payments = payments;
  options.records = 4096;
  return options;
}

template <class TestBook, uint64_t kPayments>
class TableOf : public testing::Test {
 protected:
  Payment payment(const PaymentId& id) { return Payment(id).debit(book_.world, 1).credit(a_, 1); }
  Code pay(const PaymentId& id) { return code_of(book_.session.pay(payment(id))); }
  bool is_replay(const PaymentId& id) {
    const auto paid = book_.session.pay(payment(id));
    return paid && paid->replayed;
  }
  PaymentId number() { return payment_id(++ids_); }
  PaymentId long_id() { return payment_id("order-2026-12-18-" + std::to_string(++ids_)); }
  PaymentId number_at(uint64_t bucket) {
    for (;;)
      if (const PaymentId id = number(); below_.bucket(id, 0) == bucket) return id;
  }
  PaymentId uuid_at(uint64_t bucket, int64_t time_ms) {
    for (;;)
      if (const PaymentId id = uuid_v7(time_ms, ++ids_); below_.bucket(id, 0) == bucket) return id;
  }
  void fill_bucket(uint64_t bucket) {
    for (int i = 0; i < kInBucket; ++i) {
      const PaymentId id = number_at(bucket);
      EXPECT_EQ(pay(id), kDone);
      EXPECT_EQ(below_.find(id), bucket);
    }
  }
  // Sends new IDs until hardly any chain has room, and returns those that were paid.
  std::vector<PaymentId> fill() {
    std::vector<PaymentId> paid;
    for (int i = 0; i < 6 * kInSmallestTable; ++i)
      if (const PaymentId id = number(); pay(id) == kDone) paid.push_back(id);
    return paid;
  }
  int64_t now() const { return base::wall_clock_ms(); }
  BookStatus status() const { return book_.book.status(); }

  TestBook book_{options_for(kPayments)};
  Account a_ = book_.open("a");
  IdTable below_{book_};
  uint64_t ids_ = 0;
};

using IdsWithoutADaemon = TableOf<SmallBook, 1>;

TEST_F(IdsWithoutADaemon, AreAllRememberedByAFullBookAtAnyAge) {
  std::vector<PaymentId> paid = {uuid_v7(now(), 1), ulid(now(), 2), long_id()};
  for (const PaymentId& id : paid) ASSERT_EQ(pay(id), kDone);
  for (int round = 0; round < 3; ++round) {
    for (const PaymentId& id : fill()) paid.push_back(id);
    for (const PaymentId& id : paid) ASSERT_TRUE(is_replay(id)) << id.value.text();
    step_time(kYear);
  }
  EXPECT_GT(std::ssize(paid), kInSmallestTable * 5 / 6);
  EXPECT_LE(std::ssize(paid), kInSmallestTable);
  EXPECT_EQ(book_.available(a_), std::ssize(paid));
  EXPECT_TRUE(book_.audit_is_ok());
}

TEST_F(IdsWithoutADaemon, AreRefusedByAFullBookWithAdviceAndWithoutATrace) {
  fill();
  PaymentId refused = number();
  while (pay(refused) != Code::payment_window_full) refused = number();
  const Position before = book_.book.position();
  const Error error = book_.session.pay(payment(refused)).error();
  EXPECT_FALSE(error.is_recorded());
  for (const char* part :
       {"the book is full", "sized for 1 payments", "casbook serve", "casbook resize --payments"})
    EXPECT_THAT(error.message(), HasSubstr(part));
  EXPECT_EQ(code_of(book_.book.lookup(refused)), Code::payment_missing);
  EXPECT_EQ(book_.book.position(), before);
}

TEST_F(IdsWithoutADaemon, GoPastAFullBucketWhichRemembersThat) {
  const uint64_t home = 5;
  // OVER gets the book's date as of the session's last look, which its first payment takes.
  const int64_t begun = now() - book::kTickMs;
  fill_bucket(home);
  EXPECT_EQ(below_.over(home), 0u);
  const PaymentId past = number_at(home);
  ASSERT_EQ(pay(past), kDone);
  EXPECT_EQ(below_.find(past), below_.bucket(past, 1));
  EXPECT_GE(below_.over(home), static_cast<uint64_t>(begun));
  EXPECT_TRUE(is_replay(past));
  EXPECT_EQ(must(book_.book.lookup(past)).id, past);
}

TEST_F(IdsWithoutADaemon, AreRefusedOnlyIfEightBucketsAreFull) {
  fill();
  for (int i = 0; i < 20; ++i) {
    const PaymentId id = number();
    EXPECT_EQ(pay(id), Code::payment_window_full);
    for (uint32_t k = 0; k < kIdChainMax; ++k)
      EXPECT_FALSE(commit::kIdBucket.has(below_.word(below_.bucket(id, k), book::kSummary), 0));
  }
}

using IdsThatSpill = TableOf<SpilledBook, 1>;

TEST_F(IdsThatSpill, ComeAndGo) {
  std::vector<PaymentId> paid;
  for (int i = 0; i < 600; ++i) {
    if (i % 20 == 0) book_.spill();
    paid.push_back(i % 3 == 0 ? long_id() : number());
    ASSERT_EQ(pay(paid.back()), kDone) << "payment " << i;
  }
  for (const PaymentId& id : paid) ASSERT_TRUE(is_replay(id)) << id.value.text();
  EXPECT_EQ(book_.available(a_), 600);
}

TEST_F(IdsThatSpill, RaiseGoneWhenTheyAreEvicted) {
  const uint64_t home = 7;
  const PaymentId dated = uuid_at(home, now());
  ASSERT_EQ(pay(dated), kDone);
  for (int i = 1; i < kInBucket; ++i) ASSERT_EQ(pay(number_at(home)), kDone);
  EXPECT_EQ(below_.gone(home), 0u);
  book_.spill();
  fill_bucket(home);
  EXPECT_EQ(below_.find(dated), UINT64_MAX);
  EXPECT_GE(below_.gone(home), static_cast<uint64_t>(dated.value.own_time_ms()));
  EXPECT_TRUE(is_replay(dated));
}

TEST_F(IdsThatSpill, RaiseGoneWhenOverIsCleared) {
  const uint64_t home = 9;
  fill_bucket(home);
  const PaymentId past = uuid_at(home, now() + 59 * kSecond);
  ASSERT_EQ(pay(past), kDone);
  ASSERT_EQ(below_.find(past), below_.bucket(past, 1));
  EXPECT_GE(below_.over(home), static_cast<uint64_t>(past.value.own_time_ms()));
  book_.spill();
  ASSERT_EQ(pay(number_at(home)), kDone);
  EXPECT_EQ(below_.over(home), 0u);
  EXPECT_GE(below_.gone(home), static_cast<uint64_t>(past.value.own_time_ms()));
  EXPECT_TRUE(is_replay(past));
}

// A payer is stopped when all is planned. Meanwhile its ID is paid, spilled and evicted.
TEST(IdOfAStoppedPayer, IsNotExecutedAgainAfterItsEviction) {
  for (const bool is_dated : {false, true}) {
    SpilledBook small;
    Session stopped = must(small.book.open_session(Level::memory));
    const Payment sale =
        small.sale(is_dated ? uuid_v7(base::wall_clock_ms(), 1) : payment_id(9), 1);
    Interruption sleep(base::FaultPoint::payment_planned, [&] {
      base::probes.fault = nullptr;
      must(small.session.pay(sale));
      small.push_out();
    });
    EXPECT_TRUE(must(stopped.pay(sale)).replayed);
    EXPECT_TRUE(sleep.has_happened());
    EXPECT_EQ(small.available(small.shop), 1);
  }
}

constexpr uint64_t kCapacity = 12'000;
using TableFill = TableOf<SmallBook, kCapacity>;

// How likely the next ID is refused follows from the share of the buckets that are closed to it.
TEST_F(TableFill, TakesAsManyLongIdsAsItsCapacity) {
  for (uint64_t i = 0; i < kCapacity; ++i) ASSERT_EQ(pay(long_id()), kDone) << i;
  EXPECT_EQ(status().payment_entries, kCapacity);
  uint64_t closed = 0;
  for (uint64_t b = 0; b < below_.tables.payment_buckets(); ++b) {
    const uint64_t summary = below_.word(b, book::kSummary);
    int free = 0;
    for (uint32_t e = 0; e < commit::kIdBucket.entries; ++e)
      free += commit::kIdBucket.print_at(summary, e) == 0;
    closed += free == 0;
  }
  const double share =
      static_cast<double>(closed) / static_cast<double>(below_.tables.payment_buckets());
  EXPECT_LT(std::pow(share, kIdChainMax), 1e-6) << share;
  EXPECT_NEAR(status().payments_fill, 1, 0.05);
}

TEST_F(TableFill, IsReportedForShortIdsToo) {
  EXPECT_EQ(status().payments_max, kCapacity);
  EXPECT_EQ(status().payments_fill, 0);
  for (uint64_t i = 0; i < kCapacity * 4 / 10; ++i) ASSERT_EQ(pay(number()), kDone);
  EXPECT_NEAR(status().payments_fill, 0.4, 0.05);
  EXPECT_NEAR(book_.book.activity().payments_fill, 0.4, 0.05);
}

using TableFillWithSpills = TableOf<SpilledBook, 500>;

// A spilled ID stays in the table until its place is needed.
TEST_F(TableFillWithSpills, CountsOnlyIdsThatAreNotOnDisk) {
  for (int i = 0; i < 100; ++i) ASSERT_EQ(pay(number()), kDone);
  for (int i = 0; i < 10; ++i) ASSERT_EQ(pay(long_id()), kDone);
  EXPECT_DOUBLE_EQ(book::estimate_id_share(below_.store), 0.22);
  book_.spill();
  EXPECT_EQ(book::estimate_id_share(below_.store), 0);
  EXPECT_EQ(status().payment_entries, 110u);
  ASSERT_EQ(pay(long_id()), kDone);
  EXPECT_DOUBLE_EQ(book::estimate_id_share(below_.store), 0.002);
}

// The cells that a stored journal names after a resize stand where this plan puts them.
TEST(TableSize, HasAFixedNumberOfBuckets) {
  const auto buckets = [](uint64_t payments) {
    const auto request = must(api::plan_arena("b", {.payments = payments}));
    return request.cell_tables[static_cast<uint32_t>(arena::CellTable::payments)].count;
  };
  EXPECT_EQ(buckets(1), 32u);
  EXPECT_EQ(buckets(100'000), 35'715u);
  EXPECT_EQ(buckets(1'000'000), 357'143u);
}

}  // namespace
}  // namespace casbook::book_id_table_test
