// Fees and holds of zero, and account IDs of 41 to 64 bytes.
#include <gmock/gmock.h>

#include <casbook/slots.h>

#include "daemon/serving/resize_request.h"
#include "support/small_book.h"

namespace casbook::ordinary_values_test {
namespace {

using namespace test_support;
using namespace std::chrono_literals;

const std::string kCustomer = "customer-5f0c2e7a-81d4-4c3b-a6e9-0123456789ab";

class OrdinaryValues : public testing::Test, public SmallBook {
 public:
  void TearDown() override { EXPECT_TRUE(must(attach().audit()).ok); }

  Payment sale(const char* id) const {
    return Payment(payment_id(id)).debit(alice, 10).credit(shop, 10).credit(fees, 0);
  }
  Code verify(const char* id, Account account) {
    return code_of(session.hold(Payment(payment_id(id)).debit(account, 0), 1min));
  }
  Code change(const HoldChange& to) {
    return code_of(
        session.submit(PaymentRequest::change_hold(payment_id("h"), Payment(fresh_id()), to)));
  }
  Code refund(const Payment& payment, std::optional<Amount> amount = {}) {
    return code_of(session.refund({payment_id("sale"), amount}, payment));
  }

  const Account alice = open_with("alice", 100), shop = open("shop"), fees = open("fees");
};

TEST_F(OrdinaryValues, AFeeOfZeroIsRecordedAndJudged) {
  EXPECT_EQ(must(session.pay(sale("sale"))).available[0], 90);
  EXPECT_TRUE(must(session.pay(sale("sale"))).replayed);
  EXPECT_EQ(must(book.lookup(payment_id("sale"))).posting_count, 3u);
  EXPECT_EQ(code_of(session.pay(Payment(fresh_id()).debit(alice, 0).credit(shop, 0))),
            Code::bad_argument);
  must(session.close_account(fees));
  EXPECT_EQ(code_of(session.pay(sale("late"))), Code::account_closed);
}

TEST_F(OrdinaryValues, ARefundReturnsNothingOfAFeeOfZero) {
  must(session.pay(sale("sale")));
  const auto back = [&] { return Payment(fresh_id()).credit(alice, 2); };
  EXPECT_EQ(refund(back().debit(shop, 1).debit(fees, 1)), Code::bad_argument);
  EXPECT_EQ(refund(back().debit(shop, 2).debit(world, 0)), Code::bad_argument);
  EXPECT_EQ(refund(back().debit(shop, 2).debit(fees, 0)), kDone);
  EXPECT_EQ(refund(Payment(fresh_id()), 3), kDone);
  EXPECT_EQ(refund(Payment(fresh_id())), kDone);
  EXPECT_EQ(refund(Payment(fresh_id())), Code::refund_exceeded);
  EXPECT_EQ(available(alice), 100);
}

TEST_F(OrdinaryValues, ARefundConflictDistinguishesFormFromAmount) {
  must(session.pay(sale("sale")));
  const auto explain = [&](const Payment& payment, std::optional<Amount> amount) {
    return session.refund({payment_id("sale"), amount}, payment).error().message();
  };
  const auto back = [&](const char* id) {
    return Payment(payment_id(id)).credit(alice, 3).debit(shop, 3);
  };
  ASSERT_EQ(refund(Payment(payment_id("by-amount")), 3), kDone);
  ASSERT_EQ(refund(back("by-postings")), kDone);
  EXPECT_THAT(explain(back("by-amount"), {}), testing::HasSubstr("in: form"));
  EXPECT_THAT(explain(Payment(payment_id("by-amount")).debit(shop, 3).credit(alice, 3), {}),
              testing::HasSubstr("in: form"));
  EXPECT_THAT(explain(Payment(payment_id("by-postings")), 3), testing::HasSubstr("in: form"));
  EXPECT_THAT(explain(Payment(payment_id("by-postings")), 4), testing::HasSubstr("in: amount"));
  EXPECT_EQ(available(alice), 96);
}

TEST_F(OrdinaryValues, ARefundsAmountIsNotReadInTheLedgerOfAFeeOfZero) {
  must(session.pay(
      Payment(payment_id("sale")).credit(world_usd, 0).debit(alice, 5).credit(shop, 5)));
  EXPECT_EQ(refund(Payment(fresh_id()), 3), Code::bad_argument);
  EXPECT_EQ(refund(Payment(fresh_id())), kDone);
}

TEST_F(OrdinaryValues, AHoldOfZeroVerifiesItsAccount) {
  must(session.change_account(alice, {.frozen = Frozen::debits}));
  must(session.close_account(fees));
  EXPECT_EQ(verify("frozen", alice), Code::account_frozen);
  EXPECT_EQ(verify("closed", fees), Code::account_closed);
  EXPECT_EQ(verify("missing", {40, 0}), Code::account_missing);
  EXPECT_EQ(verify("empty", shop), kDone);
  EXPECT_EQ(must(book.lookup(payment_id("empty"))).hold.account.index, shop.index);
}

TEST_F(OrdinaryValues, AHoldOfZeroIsExtendedRaisedAndCaptured) {
  ASSERT_EQ(verify("h", alice), kDone);
  EXPECT_EQ(code_of(session.capture(payment_id("h"), sale("sale"))), Code::hold_exceeded);
  const Payment nothing = Payment(fresh_id()).debit(alice, 0).credit(shop, 0);
  EXPECT_THAT(session.capture(payment_id("h"), nothing).error().message(),
              testing::HasSubstr("void it"));
  EXPECT_EQ(change({.ttl = 1h}), kDone);
  EXPECT_EQ(change({.amount = 101}), Code::insufficient_available);
  EXPECT_EQ(change({.amount = 30}), kDone);
  EXPECT_EQ(available(alice), 70);
  must(session.capture(payment_id("h"), sale("sale")));
  EXPECT_EQ(available(alice), 90);
}

TEST_F(OrdinaryValues, AHoldOfZeroIsVoidedOrExpires) {
  ASSERT_EQ(verify("voided", alice), kDone);
  ASSERT_EQ(verify("due", alice), kDone);
  EXPECT_EQ(must(session.void_hold(payment_id("voided"))).state, HoldState::voided);
  step_time(120'000);
  EXPECT_EQ(must(session.void_hold(payment_id("due"))).state, HoldState::expired);
}

TEST_F(OrdinaryValues, AccountIdsOfEveryLengthStayWhole) {
  for (size_t bytes = 40; bytes <= kAccountIdBytesMax; ++bytes) {
    for (const char last : {'a', 'b'}) {
      const std::string id = std::string(bytes - 1, 'x') + last;
      const Account account = open(id);
      EXPECT_EQ(open(id), account);
      EXPECT_EQ(must(book.find_account(account_id(" " + id))), account);
      EXPECT_EQ(must(book.account_info(account)).id.value.text(), id);
      EXPECT_EQ(slot_of(account_id(id)), slot_of(id));
    }
  }
}

TEST_F(OrdinaryValues, ADigestNamesNoAccount) {
  open(kCustomer);
  const AccountId digest{text_id(kCustomer).canonical()};
  EXPECT_EQ(code_of(book.find_account(digest)), Code::account_missing);
  EXPECT_EQ(code_of(session.open_account(digest, {.ledger = "EUR"})), Code::bad_argument);
}

}  // namespace
}  // namespace casbook::ordinary_values_test
