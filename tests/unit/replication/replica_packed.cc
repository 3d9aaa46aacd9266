// A follower applies packed payments by the short path, and still finds divergence at the record.
#include <set>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "support/varied_payments.h"

namespace casbook::replicate::replica_packed_test {
namespace {

using namespace test_support;

class ReplicaPacked : public testing::Test {
 protected:
  static int count_short_payments(const commit::Store& store) {
    int count = 0;
    commit::PaymentImage payment;
    for (uint64_t lsn = 1; lsn < log::log_end(store); ++lsn)
      count += log::fetch_payment_words(store, lsn, payment);
    return count;
  }
  // Returns the words of the follower that it must compare before it applies the payment.
  std::vector<base::AtomicU64*> list_compared_words(const commit::PaymentImage& payment) const {
    const commit::Store& store = follower_.store();
    const commit::PaidCells& paid = store.paid_cells();
    commit::EntryValue entries[commit::kPaymentEntriesMax];
    std::vector<base::AtomicU64*> words;
    for (const auto& entry : std::span(entries, commit::entries_of(paid, payment, entries))) {
      commit::Cell& cell = store.cell(entry.unit());
      if (entry.mode() == commit::Mode::check)
        words.push_back(&cell.word(entry.word()).hi);
      else
        words.insert(words.end(), {&cell.state, &cell.word(entry.word()).lo});
    }
    return words;
  }

  VariedPayments leader_;
  FollowerBook book_{leader_.replica.mapping()};
  ReplicaArena follower_ = book_.open();
};

TEST_F(ReplicaPacked, TakesTheShortPathWhereTheLeaderDid) {
  for (const LogEntry& entry : leader_.entries(3000)) must(follower_->apply(entry));
  EXPECT_EQ(difference(leader_.store(), follower_.store()), "");
  EXPECT_EQ(count_short_payments(follower_.store()), count_short_payments(leader_.store()));
  EXPECT_GT(count_short_payments(follower_.store()), 600);
}

TEST_F(ReplicaPacked, TakesBothFormsInOneLog) {
  for (int i = 0; follower_->next_lsn() < log::log_end(leader_.store()); ++i) {
    const auto take = [&](uint64_t lsn, uint64_t bytes_max) {
      return i % 2 ? must(leader_.replica->take(lsn, bytes_max))
                   : take_plain(leader_.store(), lsn, bytes_max);
    };
    // From one record earlier, which is then compared across the forms.
    const uint64_t from = std::max<uint64_t>(follower_->next_lsn(), 2) - 1;
    must(follower_->apply(take(from, 2000)));
    if (follower_->next_lsn() < log::log_end(leader_.store()))
      must(follower_->apply(take(follower_->next_lsn(), 1)));
  }
  EXPECT_EQ(difference(leader_.store(), follower_.store()), "");
}

TEST_F(ReplicaPacked, ReportsEachDivergentWordAndChangesNothing) {
  const commit::Store& store = follower_.store();
  std::set<size_t> word_counts;
  for (const LogEntry& entry : leader_.entries(1)) {
    commit::PaymentImage payment;
    if (log::fetch_payment_words(leader_.store(), entry.first_lsn, payment)) {
      const std::vector<base::AtomicU64*> compared = list_compared_words(payment);
      word_counts.insert(compared.size());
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
  // Plain, with a lease, with GONE, with both, and each of those with four more postings.
  EXPECT_THAT(word_counts, testing::IsSupersetOf({14, 15, 16, 17, 22, 23, 24, 25}));
  EXPECT_EQ(difference(leader_.store(), store), "");
}

}  // namespace
}  // namespace casbook::replicate::replica_packed_test
