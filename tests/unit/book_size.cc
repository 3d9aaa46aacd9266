// What a book's memory goes to, and that its table takes the ids that it was made for.
#include <numeric>

#include <gtest/gtest.h>

#include "api/plan.h"
#include "api/spare_room.h"
#include "support/id_table.h"

namespace casbook::book_size_test {
namespace {

using namespace test_support;
using arena::Region;

TEST(BookSize, IsAtMost200BytesForEachPaymentId) {
  constexpr uint64_t kPayments = 10'000'000;
  const auto request = must(api::plan_arena("b", {.payments = kPayments}));
  EXPECT_LE(std::reduce(std::begin(request.region_bytes), std::end(request.region_bytes)),
            200 * kPayments);
}

TEST(BookSize, HasSpareRoomThatStaysZero) {
  CreateOptions options = small_options();
  options.payments = 4000, options.sessions = 64;
  SmallBook small(options);
  const Account a = small.open("a");
  std::vector<Session> sessions;
  while (auto session = small.book.open_session()) sessions.push_back(std::move(*session));
  for (Session& session : sessions) {
    must(session.pay(Payment(small.fresh_id()).debit(small.world, 1).credit(a, 1)));
    for (int i = 0; i < 4; ++i) must(session.release(must(session.try_acquire("job")).lease));
  }
  const IdTable below(small);
  const arena::Mapping& mapping = below.store.mapping();
  for (const Region region : {Region::cells, Region::sessions, Region::descriptors}) {
    const char* const end =
        mapping.region<char>(region) + mapping.header().regions[static_cast<size_t>(region)].bytes;
    const auto spare = static_cast<ptrdiff_t>(api::spare_bytes(region, mapping.geometry()));
    EXPECT_GE(spare, 4096);
    EXPECT_EQ(std::count(end - spare, end, 0), spare);
  }
}

// With a sixth more, for ids that stay longer than the window. An id is refused where eight buckets
// are full.
TEST(BookSize, TakesNumbersInAnyPattern) {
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
