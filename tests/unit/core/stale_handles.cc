// Tests that a handle never refers to another account. Two books with the same initial commits
// represent one book before and after it has lost the opening of an account.
#include <gtest/gtest.h>

#include "support/small_book.h"

namespace casbook::test_support::stale_handles {
namespace {

class StaleHandle : public testing::Test {
 protected:
  Payment wage(Account payee) {
    return Payment(payment_id("wage")).debit(before_.world, 5).credit(payee, 5);
  }

  SmallBook before_;
  SmallBook after_;
  const Account alice_ = before_.open("alice", kNoLimits);
};

TEST_F(StaleHandle, IsRefusedByEveryCall) {
  const Account bob = after_.open("bob", kNoLimits);
  ASSERT_EQ(bob.index, alice_.index);
  EXPECT_NE(bob, alice_);
  Session& session = after_.session;
  const Book& book = after_.book;
  const Position position = must(session.pay(wage(bob))).position;
  const Payment payment = wage(alice_);  // It must not pass for a retry either.
  Result<Receipt> batched = Receipt{};
  session.pay_batch({&payment, 1}, {&batched, 1});
  const std::vector<Code> codes{
      code_of(session.pay(payment)),
      code_of(batched),
      code_of(session.pay_linked({&payment, 1})),
      code_of(session.hold(Payment(payment_id("hold")).debit(alice_, 1), kHoldForever)),
      code_of(session.set_limits(alice_, {0})),
      code_of(session.close_account(alice_)),
      code_of(session.reopen_account(alice_)),
      code_of(book.account_info(alice_)),
      code_of(book.balance(alice_)),
      code_of(book.balances({&alice_, 1})),
      code_of(book.holds(alice_)),
      code_of(book.history(alice_)),
      code_of(book.statement(alice_))};
  EXPECT_EQ(codes, std::vector(codes.size(), Code::account_missing));
  EXPECT_EQ(batched.error().posting, 1U);
  EXPECT_EQ(book.position(), position);
}

TEST_F(StaleHandle, IsValidAgainIfTheSameAccountGetsItsIndex) {
  EXPECT_EQ(code_of(after_.session.pay(wage(alice_))), Code::account_missing);
  EXPECT_EQ(after_.open("alice"), alice_);
  must(after_.session.pay(wage(alice_)));
  EXPECT_EQ(after_.available(alice_), 5);
}

TEST_F(StaleHandle, IsRefusedIfItsLedgerHasAnotherNameOrScale) {
  after_.open("alice");
  for (const auto& [name, other_name, other_scale] :
       {std::tuple{"CHF", "GBP", 2U}, {"JPY", "JPY", 0U}}) {
    must(before_.session.open_ledger(name, 2));
    must(after_.session.open_ledger(other_name, other_scale));
    const Account lost = before_.open(name, kNoLimits, name);
    ASSERT_EQ(after_.open(name, kNoLimits, other_name), (Account{lost.index, lost.ledger}));
    EXPECT_EQ(code_of(after_.book.balance(lost)), Code::account_missing);
  }
}

TEST_F(StaleHandle, IsRefusedWhicheverCallHasReturnedIt) {
  after_.open("bob");
  const Book& book = before_.book;
  const Position paid = must(before_.session.pay(wage(alice_))).position;
  must(before_.session.hold(Payment(payment_id("hold")).debit(alice_, 1), kHoldForever));
  for (const Account handle :
       {must(book.find_account(account_id("alice"))), must(book.account_info(alice_)).account,
        must(book.snapshot()).accounts.back().account, must(book.holds()).at(0).account,
        must(book.lookup(payment_id("wage"))).postings[1].account,
        must(book.history(alice_)).at(0).payment.postings[1].account,
        must(must(book.read_log(paid)).next())->payment.postings[1].account,
        must(before_.session.void_hold(payment_id("hold"))).account}) {
    EXPECT_EQ(before_.available(handle), 5);
    EXPECT_EQ(code_of(after_.book.balance(handle)), Code::account_missing);
  }
}

}  // namespace
}  // namespace casbook::test_support::stale_handles
