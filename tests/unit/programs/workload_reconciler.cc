// Tests the reconciler that the demo, the stress tests and the simulator share. It must report
// nothing if a book matches the acknowledged results, and detect each kind of mismatch.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "support/child_process.h"
#include "support/small_book.h"
#include "workload/clients.h"

namespace casbook::workload_reconciler_test {
namespace {

using namespace test_support;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using workload::Answer;
using workload::Reconciler;

class Reconciliation : public testing::Test {
 protected:
  Payment payment(uint64_t number, Amount amount = 10) const {
    return Payment(payment_id(number)).debit(payer_, amount).credit(payee_, amount);
  }
  Answer pay(const Payment& payment) { return Answer::of(small_.session.pay(payment)); }
  // Of one payment told so, which is executed or refused in the book; and then of all balances.
  workload::Reconciliation judge(const Payment& payment, Answer told) {
    Reconciler reconciler(small_.book);
    reconciler.take(Payment(payment_id(1'000'001)).debit(small_.world, 100).credit(payer_, 100),
                    {});
    reconciler.take(payment, told);
    reconciler.check_balances();
    return reconciler.result();
  }

  SmallBook small_;
  Account payer_ = small_.open_with("payer", 100), payee_ = small_.open("payee");
};

TEST_F(Reconciliation, FindsNothingIfTheBookMatchesTheAcknowledgements) {
  const Answer told = pay(payment(1));
  ASSERT_TRUE(told.is_executed());
  EXPECT_THAT(judge(payment(1), told).problems, IsEmpty());
  EXPECT_THAT(judge(payment(1), {}).problems, IsEmpty()) << "the answer was lost, the book has it";
}

TEST_F(Reconciliation, DistinguishesRefusalsFromExecutions) {
  const Answer refused = pay(payment(1, 101));
  EXPECT_FALSE(refused.is_none() || refused.is_executed() || refused.is_stale());
  EXPECT_THAT(judge(payment(1, 101), refused).problems, IsEmpty());
  EXPECT_EQ(judge(payment(1, 101), Answer::executed_at(refused.position())).different, 1u);
  EXPECT_THAT(judge(payment(2), Answer::stale()).problems, IsEmpty());
}

TEST_F(Reconciliation, FindsAMissingAcknowledgedPayment) {
  const auto found = judge(payment(1), Answer::executed_at({1}));
  EXPECT_EQ(found.missing, 1u);
  EXPECT_EQ(found.wrong_balances, 2u) << "both accounts lack it";
  EXPECT_THAT(found.problems.front(),
              HasSubstr("payment 1 was acknowledged but is not in the book"));
}

TEST_F(Reconciliation, FindsAResultThatDiffersFromTheAcknowledgedOne) {
  const Answer told = pay(payment(1));
  EXPECT_EQ(judge(payment(1), Answer::executed_at({told.word() + 1})).different, 1u);
  const auto refused = judge(payment(1), Answer::refused_at(told.position()));
  EXPECT_EQ(refused.different, 1u);
  EXPECT_EQ(refused.wrong_balances, 2u);
  EXPECT_EQ(judge(payment(1), Answer::stale()).stale_in_book, 1u);
}

TEST_F(Reconciliation, FindsMoneyThatMovedTwice) {
  const Answer told = pay(payment(1));
  pay(payment(2));
  EXPECT_THAT(judge(payment(1), told).problems,
              ElementsAre(HasSubstr("has 80, but its payments add up to 90"),
                          HasSubstr("has 20, but its payments add up to 10")));
}

TEST_F(Reconciliation, ComparesABookWithTheJournalsOfClients) {
  const Shared<workload::ClientJournal> journal;
  ASSERT_TRUE(workload::Clients::open(small_.session, 1));
  const auto clients = must(workload::Clients::find(small_.book, 1));
  const auto problems = [&] {
    Reconciler reconciler(small_.book);
    reconcile(reconciler, clients, 0, *journal);
    return reconciler.result().problems;
  };
  for (int i = 0; i < 3; ++i) {
    const uint64_t number = journal->begin();
    EXPECT_TRUE(journal->end(number, pay(clients.payment(0, number)).position()));
  }
  pay(clients.payment(0, journal->begin()));  // and killed before it noted the answer
  EXPECT_EQ(journal->reached(), 3u);
  EXPECT_THAT(problems(), IsEmpty());
  EXPECT_FALSE(journal->end(3, {1})) << "it was told of another position";
  EXPECT_TRUE(journal->end(4, {1}));
  EXPECT_THAT(problems(), ElementsAre(HasSubstr("is in the book with a different result")));
}

}  // namespace
}  // namespace casbook::workload_reconciler_test
