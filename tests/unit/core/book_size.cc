// Tests how much memory a book uses, and that its table holds as many IDs as it was sized for.
#include <numeric>

#include <gtest/gtest.h>

#include "api/plan.h"
#include "support/id_table.h"

namespace casbook::book_size_test {
namespace {

using namespace test_support;

TEST(BookSize, IsAtMost200BytesForEachPaymentId) {
  constexpr uint64_t kPayments = 10'000'000;
  const auto request = must(api::plan_arena("b", {.payments = kPayments}));
  EXPECT_LE(std::reduce(std::begin(request.region_bytes), std::end(request.region_bytes)),
            200 * kPayments);
}

// With a sixth more, as a margin. An id is refused where eight buckets
// are full.
TEST(BookSize, HoldsItsConfiguredNumberOfIdsInAnyNumericPattern) {
  constexpr uint64_t kPayments = 60'000;
  for (const auto& [sequences, step] :
       {std::pair<uint64_t, uint64_t>{1, 1}, {500, 1}, {1, 1024}, {1, 1 << 22}}) {
    CreateOptions options = small_options();
    options.payments = kPayments;
    SmallBook small(options);
    const Account a = small.open("a");
    for (uint64_t i = 0; i < kPayments * 7 / 6; ++i) {
      const PaymentId id = payment_id((i % sequences << 40) + i / sequences * step);
      ASSERT_TRUE(small.session.pay(Payment(id).debit(small.world, 1).credit(a, 1))) << i;
    }
    const IdTable below(small);
    uint64_t full = 0;
    for (uint64_t b = 0; b < below.tables.payment_buckets(); ++b)
      full += !below.tables.id_bucket().has(below.word(b, book::kSummary), 0);
    EXPECT_LT(full * 7, below.tables.payment_buckets()) << sequences << " by " << step;
  }
}

}  // namespace
}  // namespace casbook::book_size_test
