// Balancing payments, closing an account with one, and reopening it.
#include "unit/support/card_book.h"
#include "unit/support/interruption.h"

namespace casbook::ledger_balancing_test {
namespace {

using namespace test_support;
using testing::HasSubstr;

class BalancingPayments : public CardBook {
 protected:
  PaymentRequest up_to(std::string_view id, Amount maximum) const {
    return PaymentRequest::balancing(transfer(id, card_, shop_, maximum));
  }
  PaymentRequest sweep(std::string_view id) const {
    return PaymentRequest::sweep_and_close(transfer(id, card_, shop_, kAmountUnlimited));
  }
  bool is_closed() const { return must(book.account_info(card_)).closed; }
};

TEST_F(BalancingPayments, MoveWhatIsAvailableUpToTheMaximumOnceForEachId) {
  must(session.submit(hold("h", 25)));
  EXPECT_EQ(must(session.submit(up_to("a", 30))).moved, 30);
  EXPECT_EQ(must(session.submit(up_to("b", 70))).moved, 45);
  EXPECT_EQ(must(session.submit(up_to("c", 70))).moved, 0);
  fund(card_, 500);
  EXPECT_EQ(must(session.submit(up_to("b", 70))).moved, 45);
  EXPECT_EQ(must(session.submit(up_to("c", 70))).moved, 0);
  EXPECT_EQ(funds(), "500/25");
  EXPECT_EQ(session.submit(up_to("b", 45)).error().detail,
            "differs in: amount of the first posting");
  EXPECT_EQ(session.pay(transfer("a", card_, shop_, 30)).error().detail, "differs in: balancing");
  EXPECT_EQ(must(session.pay(transfer("plain", card_, shop_, 1))).moved, std::nullopt);
}

TEST_F(BalancingPayments, StopAtZeroOrAtTheLimitWhicheverComesFirst) {
  must(session.set_limits(card_, {.min_available = 60}));
  EXPECT_EQ(must(session.submit(up_to("reserve", 999))).moved, 40);
  must(session.set_limits(card_, {.min_available = -50}));
  EXPECT_EQ(must(session.submit(up_to("no overdraft", 999))).moved, 60);
  must(session.pay(transfer("overdraw", card_, shop_, 35)));
  EXPECT_EQ(must(session.submit(up_to("in debt", 999))).moved, 0);
  const Payment back = transfer("settle", shop_, card_, 999);
  EXPECT_EQ(must(session.submit(PaymentRequest::sweep_and_close(back, BalancedSide::credit))).moved,
            35);
  EXPECT_TRUE(is_closed());
}

TEST_F(BalancingPayments, CountTheMoneyOfDueHoldsAndOfEarlierMembers) {
  must(session.submit(hold("due", 25)));
  step_time(3'700'000);
  const auto receipts = must(link({transfer("fee", card_, shop_, 3), up_to("rest", 999)}));
  EXPECT_EQ(receipts[1].moved, 97);
  EXPECT_EQ(funds(), "0/0");
}

TEST_F(BalancingPayments, AreRefusedByTheOtherAccountAsAnyPaymentIs) {
  must(session.set_limits(shop_, {.max_available = 99}));
  const Error refused = session.submit(sweep("s")).error();
  EXPECT_EQ(std::tuple(refused.code, refused.recorded, refused.account),
            std::tuple(Code::ceiling_exceeded, true, shop_));
  EXPECT_EQ(session.submit(sweep("s")).error().account, shop_);
  EXPECT_FALSE(is_closed());
  const auto three = transfer("t", card_, shop_, 2).debit(world, 1).credit(shop_, 1);
  EXPECT_THAT(session.submit(PaymentRequest::balancing(three)).error().detail,
              HasSubstr("one debit and one credit"));
}

TEST_F(BalancingPayments, AreRefundedByWhatTheyMovedAlsoFromAKeptLookup) {
  must(session.submit(up_to("b", 999)));
  fund(shop_, 999);
  PaymentInfo kept = must(book.lookup(payment_id("b")));
  while (must(book.lookup(kept.id)).record_held) must(session.set_limits(world, kNoLimits));
  EXPECT_EQ(must(session.submit(up_to("b", 999))).moved, std::nullopt);
  EXPECT_EQ(code_of(session.refund({kept.id, 101, kept}, without_postings("r"))),
            Code::refund_exceeded);
  must(session.refund({kept.id, {}, kept}, without_postings("r")));
  EXPECT_EQ(funds(), "100/0");
}

TEST_F(BalancingPayments, CloseOnlyAnAccountThatIsLeftEmpty) {
  must(session.submit(hold("h", 25)));
  const Error refused = session.submit(sweep("s")).error();
  EXPECT_EQ(std::tuple(refused.code, refused.recorded), std::tuple(Code::account_not_empty, false));
  EXPECT_EQ(code_of(link({cancel("h", "v1"), sweep("s1"), transfer("late", world, card_, 1)})),
            Code::account_closed);
  EXPECT_EQ(funds(), "75/25");
  EXPECT_EQ(must(link({cancel("h", "v"), sweep("s")}))[1].moved, 100);
  EXPECT_TRUE(is_closed());
  EXPECT_EQ(code_of(session.pay(transfer("in", world, card_, 1))), Code::account_closed);
}

TEST_F(BalancingPayments, RankRefusalsAlikeWhetherAnAccountIsClosingOrClosed) {
  const Account wrong{card_.index, world_usd.ledger};
  EXPECT_EQ(code_of(link({sweep("s1"), transfer("t1", world_usd, wrong, 1)})),
            Code::ledger_mismatch);
  must(session.submit(sweep("s2")));
  EXPECT_EQ(code_of(session.pay(transfer("t2", world_usd, wrong, 1))), Code::ledger_mismatch);
}

TEST_F(BalancingPayments, DoNotCloseAReopenedAccountByARetry) {
  must(session.submit(sweep("s")));
  must(session.reopen_account(card_));
  must(session.reopen_account(card_));
  fund(card_, 7);
  EXPECT_EQ(must(session.submit(sweep("s"))).moved, 100);
  EXPECT_FALSE(is_closed());
  EXPECT_EQ(code_of(session.pay(transfer("over", card_, shop_, 8))), Code::insufficient_available);
  EXPECT_EQ(code_of(session.reopen_account({999, 0})), Code::account_missing);
}

TEST_F(BalancingPayments, LeaveNoMoneyInAClosedAccountWheneverACreditArrives) {
  Session other = must(book.open_session());
  uint32_t swept = 0, refused = 0;
  for (uint64_t nth = 1;; nth += 7) {
    Code credit{};
    const Interruption arrival(nth, [&] {
      credit = code_of(other.pay(Payment(fresh_id()).debit(world, 5).credit(card_, 5)));
    });
    const Amount before = nth == 1 ? 100 : 0;
    const Receipt receipt = must(session.submit(sweep("s" + std::to_string(nth))));
    if (!arrival.has_happened()) break;
    ++(credit == kDone ? swept : refused);
    ASSERT_EQ(receipt.moved, before + (credit == kDone ? 5 : 0));
    ASSERT_EQ(funds(), "0/0");
    must(session.reopen_account(card_));
  }
  EXPECT_GT(swept, 0u);
  EXPECT_GT(refused, 0u);
}

}  // namespace
}  // namespace casbook::ledger_balancing_test
