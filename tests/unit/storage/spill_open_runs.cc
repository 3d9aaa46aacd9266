// Tests that keeping runs open and caching lookups changes no answer.
#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>

#include "api/open_runs_owner.h"
#include "book/spill/open_runs.h"
#include "support/spilled_book.h"

namespace casbook::test::spill_open_runs_test {
namespace {

using namespace test_support;

class KeptBook : public SpilledBook {
 public:
  KeptBook() {
    keeper.tend(core.get());
    for (const char* id : {"first", "second"}) must(session.pay(sale(payment_id(id))));
    push_out();
  }

  Code look_up(const char* id) const { return code_of(book.lookup(payment_id(id))); }
  std::string first_run() const { return ids.directory() + "/" + ids.state().sound.front().name(); }
  book::RunSummary first_summary() const {
    const book::FilterOwner owner{kJournalId, core->mapping->geometry().hash_seed};
    return must(book::FilterFile::open(core->mapping->path(), owner, false))
        ->read_catalog()
        .runs.front();
  }
  void flip_bit_in_first_page() const {
    constexpr std::streamoff kAt = sizeof(book::RunPage) + 100;
    std::fstream file(first_run(), std::ios::in | std::ios::out | std::ios::binary);
    const int byte = file.seekg(kAt).get();
    file.seekp(kAt).put(static_cast<char>(byte ^ 1));
  }

  api::OpenRunsOwner keeper;
};

TEST(OpenRuns, AreNotOpenedAgainWhileTheyHaveAKeeper) {
  KeptBook b;
  ASSERT_EQ(b.look_up("first"), kDone);
  std::filesystem::remove(b.first_run());
  EXPECT_EQ(b.look_up("second"), kDone);
  b.keeper.tend(nullptr);
  EXPECT_EQ(b.look_up("second"), Code::backpressure);
}

TEST(OpenRuns, VerifyEveryPageButRepeatNoLookupAndRememberNoFailure) {
  KeptBook b;
  ASSERT_EQ(b.look_up("first"), kDone);
  b.flip_bit_in_first_page();
  EXPECT_EQ(b.look_up("first"), kDone);
  EXPECT_EQ(code_of(b.session.pay(b.sale(payment_id("second")))), Code::backpressure);
  b.flip_bit_in_first_page();
  EXPECT_TRUE(must(b.session.pay(b.sale(payment_id("second")))).replayed);
}

TEST(OpenRuns, ShowTheNewestSumOfRefundsAcrossSpillsAndMerges) {
  KeptBook b;
  must(b.session.pay(b.sale(payment_id("sale"))));
  const PaymentInfo sale = must(b.book.lookup(payment_id("sale")));
  for (int n = 0; n < 4; ++n) {
    const auto refund = b.session.refund({.of = sale.id, .amount = 3, .original = sale},
                                         Payment(payment_id("back" + std::to_string(n))));
    EXPECT_EQ(code_of(refund), n < 3 ? kDone : Code::refund_exceeded);
    b.push_out();
    while (must(b.ids.compact(KeptBook::never))) continue;
  }
}

TEST(OpenRuns, AnswerOnlyFromTheFileThatHasTheSalt) {
  const KeptBook b;
  book::OpenRuns runs;
  book::RunSummary run = b.first_summary();
  EXPECT_TRUE(runs.find(b.ids.directory(), run, 1));
  ++run.salt;
  EXPECT_FALSE(runs.find(b.ids.directory(), run, 1));
}

TEST(OpenRuns, AskTheDaemonOnlyWithoutAccessAndRefuseHalfAnEntry) {
  const KeptBook b;
  int question_count = 0;
  book::OpenRuns::Entries reply;
  book::OpenRuns runs([&](const book::RunSummary&, uint64_t) {
    ++question_count;
    return std::optional(reply);
  });
  const book::RunSummary run = b.first_summary();
  std::filesystem::remove(b.first_run());
  EXPECT_FALSE(runs.find(b.ids.directory(), run, 1));
  EXPECT_EQ(question_count, 0);
  const std::string hidden = b.ids.directory() + "/hidden";
  EXPECT_TRUE(runs.find(hidden, run, 1));
  EXPECT_TRUE(runs.find(hidden, run, 1));
  EXPECT_EQ(question_count, 1);
  reply = {0, 0};
  EXPECT_FALSE(runs.find(hidden, run, 2));
}

}  // namespace
}  // namespace casbook::test::spill_open_runs_test
