// Tests how many payments a book accepts, and what it reports before and when its window is full.
#include <cmath>

#include <gtest/gtest.h>

#include "api/plan.h"
#include "support/id_table.h"
#include "support/small_book.h"
#include "unit/support/aging.h"

namespace casbook::book_window_fill_test {
namespace {

using namespace test_support;
using std::chrono::hours;

constexpr uint64_t kPerDay = 4000;

CreateOptions for_a_day() {
  CreateOptions options = small_options();
  options.payments_per_day = kPerDay;
  return options;
}

class WindowFill : public testing::Test {
 protected:
  Code pay(const PaymentId& id) {
    return code_of(book_.session.pay(Payment(id).debit(book_.world, 1).credit(a_, 1)));
  }
  // Of more than 16 bytes; the accounts and the funds of the book took no payment id.
  PaymentId long_id() { return payment_id("order-2026-12-18-" + std::to_string(++ids_)); }
  BookStatus status() const { return book_.book.status(); }

  SmallBook book_{for_a_day()};
  Account a_ = book_.open("a");
  uint64_t ids_ = 0;
};

// With a tenth more, for ids that stay longer than the window. How likely the next is refused
// follows from the buckets that are closed to it, of which it tries eight.
TEST_F(WindowFill, ADaysPaymentsFitEvenWithLongIds) {
  for (uint64_t i = 0; i < kPerDay * 11 / 10; ++i) ASSERT_EQ(pay(long_id()), kDone) << i;
  const IdTable below(book_);
  uint64_t closed = 0;
  for (uint64_t b = 0; b < below.tables.payment_buckets(); ++b) {
    const uint64_t summary = below.word(b, book::kSummary);
    int free = 0;
    const commit::IdBucket& bucket = below.tables.id_bucket();
    for (uint32_t e = 0; e < bucket.entries; ++e) free += bucket.print_at(summary, e) == 0;
    closed += free < 2;
  }
  const double share =
      static_cast<double>(closed) / static_cast<double>(below.tables.payment_buckets());
  EXPECT_LT(std::pow(share, kIdChainMax), 1e-6) << share;
  EXPECT_NEAR(status().payments_fill, 1.1, 0.15);
}

TEST_F(WindowFill, IsReportedForShortIdsToo) {
  EXPECT_EQ(status().payments_max, 5 * kPerDay);
  EXPECT_EQ(status().payments_max_long_ids, kPerDay);
  EXPECT_EQ(status().payments_fill, 0);
  for (uint64_t i = 0; i < 2 * kPerDay; ++i) ASSERT_EQ(pay(payment_id(++ids_)), kDone);
  EXPECT_NEAR(status().payments_fill, 0.4, 0.05);
  EXPECT_NEAR(book_.book.activity().payments_fill, 0.4, 0.05);
}

// What has expired stays in the table until its place is needed, and fills nothing.
TEST_F(WindowFill, ExcludesExpiredIds) {
  for (uint64_t i = 0; i < kPerDay / 2; ++i) ASSERT_EQ(pay(long_id()), kDone);
  EXPECT_NEAR(status().payments_fill, 0.5, 0.1);
  pass_time(book_.book, book_.session, std::chrono::milliseconds(hours(48)).count());
  ASSERT_EQ(pay(long_id()), kDone);
  EXPECT_LT(status().payments_fill, 0.01);
  EXPECT_GT(status().payment_entries, kPerDay / 2);
}

TEST_F(WindowFill, ForecastsTheTimeUntilFullAtTheCurrentRate) {
  // 400 an hour take ten hours for what a day may bring.
  const auto pay_for = [&](int rounds, uint64_t each) {
    for (int i = 0; i < rounds; ++i) {
      for (uint64_t k = 0; k < each; ++k) ASSERT_EQ(pay(long_id()), kDone);
      step_time(std::chrono::milliseconds(hours(1)).count() / 20);
    }
  };
  pay_for(40, 20);
  ASSERT_TRUE(status().payments_full_in);
  EXPECT_NEAR(static_cast<double>(status().payments_full_in->count()) / 3.6e6, 8, 1.5);
  // 100 an hour never fill it.
  pay_for(400, 5);
  EXPECT_FALSE(status().payments_full_in) << status().payments_full_in->count();
}

TEST(WindowSize, IsRoundedUpToWholeDays) {
  const auto payments = [](std::chrono::milliseconds window) {
    CreateOptions options;
    options.payments_per_day = 1000;
    options.window = window;
    return must(api::plan_arena("b", options)).geometry.payments;
  };
  EXPECT_EQ(payments(std::chrono::minutes(10)), 5000u)
      << "a day's payments may come in ten minutes";
  EXPECT_EQ(payments(hours(24)), 5000u);
  EXPECT_EQ(payments(hours(25)), 10'000u);
}

TEST(WindowSize, OutOfRangeIsRefusedByName) {
  CreateOptions options;
  for (const uint64_t wrong : {uint64_t{0}, UINT64_MAX}) {
    options.payments_per_day = wrong;
    const auto refused = api::plan_arena("b", options);
    ASSERT_EQ(code_of(refused), Code::bad_argument);
    EXPECT_NE(refused.error().detail.find("payments_per_day"), std::string::npos);
  }
}

// A host that joins a group makes its table by its own release: the cells have to stand where
// those of older ones do.
TEST(WindowSize, YieldsTheSameBucketCountInEveryRelease) {
  const auto buckets = [](uint64_t payments) {
    CreateOptions options;
    options.payments = payments;
    const auto request = must(api::plan_arena("b", options, 4711));
    return request.cell_tables[static_cast<uint32_t>(arena::CellTable::payments)].count;
  };
  EXPECT_EQ(buckets(1), 32u);
  EXPECT_EQ(buckets(100'000), 133'334u);
  EXPECT_EQ(buckets(1'000'000), 1'333'334u);
}

TEST(WindowFull, ErrorStatesTheConfiguredCapacity) {
  CreateOptions options = small_options();
  options.payments = 10;
  SmallBook book(options);
  const Account a = book.open("a");
  Result<Receipt> answer = Code::undone;
  do answer = book.session.pay(Payment(book.fresh_id()).debit(book.world, 1).credit(a, 1));
  while (answer);
  ASSERT_EQ(answer.error().code, Code::payment_window_full);
  EXPECT_EQ(answer.error().detail,
            std::string(code_text(Code::payment_window_full)) +
                ". It was sized for 10 payments in 24h, or 2 with IDs of more than 16 bytes");
}

}  // namespace
}  // namespace casbook::book_window_fill_test
