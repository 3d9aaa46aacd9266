// Refunds, by the public API.
#include <gmock/gmock.h>

#include "support/ledger_day.h"
#include "unit/support/interruption.h"

namespace casbook::ledger_refunds_test {
namespace {

using namespace test_support;
using testing::HasSubstr;

class Refunds : public testing::Test, protected SmallBook {
 protected:
  void SetUp() override {
    must(session.pay(transfer("sale", buyer_, shop_, 80)));
    sale_ = must(book.lookup(payment_id("sale")));
  }
  void TearDown() override { EXPECT_THAT(book.check().problems, testing::IsEmpty()); }
  Result<Receipt> refund(std::string_view id, const Refund& what) {
    return session.refund(what, Payment(payment_id(id)));
  }
  void lap_the_ring() {
    for (int i = 0; i < 2000; ++i) must(session.set_limits(world, kNoLimits));
  }

  const Account buyer_ = open_with("buyer", 100, {.min_available = 0}, "USD");
  const Account shop_ = open_with("shop", 1000, {.min_available = 0}, "USD");
  PaymentInfo sale_;
};

TEST_F(Refunds, InPartsNeverExceedThePayment) {
  must(refund("r1", {sale_.id, 30}));
  EXPECT_TRUE(must(refund("r1", {sale_.id, 30})).replayed);
  EXPECT_EQ(refund("r1", {sale_.id, 31}).error().detail, "differs in: amount");
  EXPECT_EQ(refund("r2", {sale_.id, 51}).error().detail, "50 minor units are left");
  must(refund("r2", {sale_.id}));
  EXPECT_TRUE(must(refund("r2", {sale_.id})).replayed);
  EXPECT_EQ(code_of(refund("r3", {sale_.id})), Code::refund_exceeded);
  EXPECT_EQ(available(buyer_), 100);
  EXPECT_EQ(must(book.refunded(sale_)), (std::array<Amount, 8>{80, 80}));
  const PaymentInfo rest = must(book.lookup(payment_id("r2")));
  EXPECT_EQ(std::tuple(rest.kind, rest.related, rest.postings[0].amount),
            std::tuple(PaymentKind::refund, sale_.id, 50));
}

TEST_F(Refunds, OfSeveralAccountsAreLimitedPerAccount) {
  const PaymentId split = payment_id("split");
  const std::vector list{transfer("first", world_usd, buyer_, 1),
                         Payment(split).debit(buyer_, 20).credit(shop_, 17).credit(world_usd, 3)};
  must(session.pay_linked(list));
  EXPECT_THAT(refund("r", {split, 5}).error().detail, HasSubstr("needs postings"));
  EXPECT_EQ(code_of(session.refund({split}, transfer("r", world_usd, buyer_, 4))),
            Code::refund_exceeded);
  EXPECT_THAT(session.refund({split}, transfer("r", shop_, world_usd, 1)).error().detail,
              HasSubstr("can only credit"));
  must(session.refund({split}, transfer("r", world_usd, buyer_, 3)));
  must(refund("rest", {split}));
  must(refund("mate", {list[0].id()}));
  EXPECT_EQ(available(buyer_), 20);
  EXPECT_EQ(available(shop_), 1080);
}

TEST_F(Refunds, NameWhatIsWrongAndCountOnlyWhatWasPaid) {
  EXPECT_EQ(code_of(refund("r", {payment_id("none")})), Code::payment_missing);
  EXPECT_THAT(refund("r", {sale_.id, 0}).error().detail, HasSubstr("amount"));
  must(session.hold(hold_on("h", shop_, 1079), kHoldForever));
  EXPECT_THAT(refund("r", {payment_id("h")}).error().detail, HasSubstr("not a hold"));
  EXPECT_EQ(code_of(refund("r", {sale_.id, 2})), Code::insufficient_available);
  EXPECT_EQ(refund("r", {sale_.id, 2}).error().account, shop_);
  EXPECT_THAT(refund("s", {payment_id("r")}).error().detail, HasSubstr("refused"));
  must(refund("s", {sale_.id, 1}));
  EXPECT_THAT(refund("t", {payment_id("s")}).error().detail, HasSubstr("not a refund"));
  EXPECT_EQ(must(book.refunded(sale_))[0], 1);
}

TEST_F(Refunds, StayLimitedAfterTheOriginalLeavesTheRing) {
  must(refund("r1", {sale_.id, 30}));
  lap_the_ring();
  EXPECT_TRUE(must(refund("r1", {sale_.id, 30})).replayed);
  EXPECT_EQ(code_of(refund("r2", {sale_.id, 10})), Code::overrun);
  PaymentInfo larger = sale_, moved = sale_;
  larger.postings[0].amount = larger.postings[1].amount = 900;
  --moved.position.value;
  for (const PaymentInfo& wrong : {larger, moved})
    EXPECT_THAT(refund("r2", {sale_.id, 60, wrong}).error().detail, HasSubstr("original"));
  must(refund("r2", {sale_.id, 10, sale_}));
  EXPECT_EQ(code_of(refund("r3", {sale_.id, 41, sale_})), Code::refund_exceeded);
  must(refund("r3", {.of = sale_.id, .original = sale_}));
  EXPECT_EQ(available(buyer_), 100);
}

TEST_F(Refunds, AreRefusedOnceTheirRefundedSumsAreDropped) {
  must(refund("r1", {sale_.id, 30}));
  EXPECT_EQ(code_of(session.forget_refunds({book.position().value + 2})), Code::bad_argument);
  must(session.forget_refunds(sale_.position));
  EXPECT_EQ(book.status().holds_used, 1u);
  Session other = must(book.open_session());
  const Interruption forgotten(base::FaultPoint::payment_planned,
                               [&] { must(other.forget_refunds(book.position())); });
  EXPECT_EQ(code_of(refund("r2", {sale_.id, 1})), Code::payment_too_old);
  EXPECT_EQ(code_of(book.refunded(sale_)), Code::payment_too_old);
  EXPECT_EQ(book.status().holds_used, 0u);
}

}  // namespace
}  // namespace casbook::ledger_refunds_test
