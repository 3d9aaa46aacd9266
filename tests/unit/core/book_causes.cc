// Tests which posting and account a refusal reports as its cause, in both lanes.
#include <gtest/gtest.h>

#include "support/id_table.h"
#include "support/lanes.h"
#include "support/small_book.h"

namespace casbook::book_causes_test {
namespace {

using namespace test_support;

constexpr Amount kMost = INT64_MAX;

// The payment has four accounts, of which the third is the cause.
class Causes : public testing::TestWithParam<bool> {
 protected:
  Causes() {
    if (GetParam()) begin_slow({4});
  }

  Payment debiting(Account cause) {
    return Payment(payment_id(1))
        .debit(rich_, 1)
        .credit(other_, 4)
        .debit(cause, 5)
        .credit(book_.world, 2);
  }
  Payment crediting(Account cause) {
    return Payment(payment_id(1))
        .debit(rich_, 5)
        .credit(other_, 2)
        .credit(cause, 5)
        .debit(book_.world, 2);
  }

  void expect_cause(const Result<Receipt>& answer, Code code, Account account) {
    ASSERT_EQ(code_of(answer), code);
    EXPECT_EQ(answer.error().posting, 2u);
    EXPECT_EQ(answer.error().account, account);
    EXPECT_NE(answer.error().message().find("postings[2]"), std::string::npos);
  }
  // Also when it is sent again, from the record.
  void expect_recorded_cause(const Payment& payment, Code code, Account account) {
    expect_cause(book_.session.pay(payment), code, account);
    const auto again = book_.session.pay(payment);
    expect_cause(again, code, account);
    EXPECT_TRUE(again.error().replayed);
  }

  SmallBook book_;
  Account rich_ = book_.open_with("rich", 1000), other_ = book_.open("other");
};

TEST_P(Causes, AreReportedForUnrecordedRefusals) {
  const Account nobody{60, book_.world.ledger};
  expect_cause(book_.session.pay(crediting(nobody)), Code::account_missing, nobody);
  const Account lied{book_.world_usd.index, book_.world.ledger};
  expect_cause(book_.session.pay(crediting(lied)), Code::ledger_mismatch, lied);
  const Account vault = book_.open("vault", kNoLimits), source = book_.open("source", kNoLimits);
  must(book_.session.pay(Payment(book_.fresh_id()).debit(source, kMost).credit(vault, kMost)));
  expect_cause(book_.session.pay(crediting(vault)), Code::amount_overflow, vault);
}

TEST_P(Causes, AreReplayedFromTheRecord) {
  const Account poor = book_.open_with("poor", 4);
  expect_recorded_cause(debiting(poor), Code::insufficient_available, poor);
}

TEST_P(Causes, NameTheAccountWhoseCeilingIsExceeded) {
  const Account full = book_.open("full", {.min_available = 0, .max_available = 4});
  expect_recorded_cause(crediting(full), Code::ceiling_exceeded, full);
}

TEST_P(Causes, NameTheClosedAccount) {
  const Account closed = book_.open("closed");
  must(book_.session.close_account(closed));
  expect_recorded_cause(crediting(closed), Code::account_closed, closed);
}

INSTANTIATE_TEST_SUITE_P(Lanes, Causes, testing::Bool(),
                         [](const auto& lane) { return lane.param ? "Slow" : "Fast"; });

class Cause : public testing::Test {
 protected:
  SmallBook book_;
  Account a_ = book_.open_with("a", 10), b_ = book_.open_with("b", 10);
};

TEST_F(Cause, OfSeveralPostingsOfAnAccountIsTheFirst) {
  const auto refused =
      book_.session.pay(Payment(payment_id(1)).credit(b_, 12).debit(a_, 6).debit(a_, 6));
  ASSERT_EQ(code_of(refused), Code::insufficient_available);
  EXPECT_EQ(refused.error().posting, 1u);
}

TEST_F(Cause, OfABadArgumentIsItsPosting) {
  const auto refused =
      book_.session.pay(Payment(payment_id(1)).debit(a_, 1).credit(b_, 1).credit(b_, -1));
  ASSERT_EQ(code_of(refused), Code::bad_argument);
  EXPECT_EQ(refused.error().posting, 2u);
  EXPECT_EQ(refused.error().account, b_);
  const auto one_of_two = book_.session.pay(Payment(payment_id(1)).debit(a_, -1).credit(b_, -1));
  EXPECT_EQ(one_of_two.error().posting, 0u);
  const auto two_ledgers =
      book_.session.pay(Payment(payment_id(1)).debit(a_, 1).credit({a_.index, a_.ledger + 1}, 1));
  EXPECT_EQ(two_ledgers.error().posting, 1u);
}

TEST_F(Cause, IsEmptyIfThePaymentIsRefusedAsAWhole) {
  const auto unbalanced = book_.session.pay(Payment(payment_id(1)).debit(a_, 1).credit(b_, 2));
  ASSERT_EQ(code_of(unbalanced), Code::bad_argument);
  EXPECT_FALSE(unbalanced.error().posting || unbalanced.error().account);
  const auto unguarded =
      book_.session.pay(Payment(payment_id(1)).debit(a_, 99).credit(b_, 99).guard({}));
  ASSERT_EQ(code_of(unguarded), Code::lease_missing);
  EXPECT_FALSE(unguarded.error().posting || unguarded.error().account);
}

// The answer is kept with the ID, the posting only in the record.
TEST_F(Cause, IsEmptyOnceTheRecordHasLeftTheRing) {
  const Payment payment = Payment(payment_id(1)).debit(a_, 11).credit(b_, 11);
  ASSERT_EQ(book_.session.pay(payment).error().posting, 0u);
  for (int i = 0; i < 2000; ++i) must(book_.session.set_limits(b_, {.max_available = i + 100}));
  const auto again = book_.session.pay(payment);
  ASSERT_EQ(code_of(again), Code::insufficient_available);
  EXPECT_TRUE(again.error().replayed);
  EXPECT_FALSE(again.error().posting || again.error().account);
}

TEST_F(Cause, OfSeveralBalancesIsTheMissingAccount) {
  const Account nobody{60, a_.ledger};
  const auto balances = book_.book.balances(std::vector<Account>{a_, nobody, b_});
  ASSERT_EQ(code_of(balances), Code::account_missing);
  EXPECT_EQ(balances.error().account, nobody);
}

}  // namespace
}  // namespace casbook::book_causes_test
