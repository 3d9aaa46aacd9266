// A follower applies packed payments by the short path, and still finds divergence at the record.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "support/varied_payments.h"

namespace casbook::replicate::replica_packed_test {
namespace {

using namespace test_support;
using journal::BodyForm;

class ReplicaPacked : public testing::Test {
 protected:
  static int count_short_payments(const commit::Store& store) {
    int count = 0;
    commit::PaymentWords words;
    for (uint64_t lsn = 1; lsn < log::log_end(store); ++lsn)
      count += log::fetch_payment_words(store, lsn, words);
    return count;
  }
  static bool uses_every_cell(const commit::PaymentWords& words) {
    return words.token != 0 && words.gone[0] != words.gone[1];
  }

  VariedPayments leader_;
  FollowerBook book_{leader_.replica.mapping()};
  ReplicaArena follower_ = book_.open();
};

TEST_F(ReplicaPacked, TakesTheShortPathWhereTheLeaderDid) {
  for (const LogEntry& entry : leader_.entries(3000, BodyForm::packed))
    must(follower_->apply(entry));
  EXPECT_EQ(difference(leader_.store(), follower_.store()), "");
  EXPECT_EQ(count_short_payments(follower_.store()), count_short_payments(leader_.store()));
  EXPECT_GT(count_short_payments(follower_.store()), 600);
}

TEST_F(ReplicaPacked, TakesBothFormsInOneLog) {
  for (int i = 0; follower_->next_lsn() < log::log_end(leader_.store()); ++i) {
    const BodyForm form = i % 2 ? BodyForm::packed : BodyForm::plain;
    // From one record earlier, which is then compared across the forms.
    const uint64_t from = std::max<uint64_t>(follower_->next_lsn(), 2) - 1;
    must(follower_->apply(must(leader_.replica->take(from, 2000, form))));
    if (follower_->next_lsn() < log::log_end(leader_.store()))
      must(follower_->apply(must(leader_.replica->take(follower_->next_lsn(), 1, form))));
  }
  EXPECT_EQ(difference(leader_.store(), follower_.store()), "");
}

TEST_F(ReplicaPacked, NamesEachWordThatDiffersAndChangesNothing) {
  const commit::Store& store = follower_.store();
  const commit::PaidCells& paid = store.paid_cells();
  int tried = 0;
  for (const LogEntry& entry : leader_.entries(1, BodyForm::packed)) {
    commit::PaymentWords words;
    if (log::fetch_payment_words(leader_.store(), entry.first_lsn, words) &&
        uses_every_cell(words)) {
      ++tried;
      const commit::PaymentPlaces places = commit::places_of(words);
      commit::Cell& debited = store.cell(paid.account(places.debited));
      commit::Cell& credited = store.cell(paid.account(places.credited));
      commit::Cell& bucket = store.cell(paid.bucket(places.bucket));
      commit::Cell& lease = store.cell(paid.lease(places.lease_plus_1 - 1));
      std::vector<base::AtomicU64*> compared = {&debited.state,
                                                &credited.state,
                                                &bucket.state,
                                                &debited.word(commit::kPaidAvailable).lo,
                                                &credited.word(commit::kPaidAvailable).lo,
                                                &bucket.word(commit::kPaidGone).lo,
                                                &bucket.word(commit::kPaidPrints).lo,
                                                &lease.word(commit::kPaidHolder).hi};
      const auto first = static_cast<uint32_t>(commit::kPaidEntry + 4 * places.entry);
      for (uint32_t i = 0; i < 4; ++i) compared.push_back(&bucket.word(first + i).lo);
      for (base::AtomicU64* const word : compared) {
        const uint64_t right = word->load_relaxed();
        word->store_relaxed(right ^ 1);
        const auto applied = follower_->apply(entry);
        ASSERT_EQ(code_of(applied), Code::damaged);
        EXPECT_THAT(applied.error().detail,
                    testing::HasSubstr("lsn " + std::to_string(entry.first_lsn) + ": cell "));
        ASSERT_EQ(log::log_end(store), entry.first_lsn);
        word->store_relaxed(right);
      }
    }
    must(follower_->apply(entry));
  }
  EXPECT_GT(tried, 0);
  EXPECT_EQ(difference(leader_.store(), store), "");
}

}  // namespace
}  // namespace casbook::replicate::replica_packed_test
