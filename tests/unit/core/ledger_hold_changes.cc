// Changing holds, capturing them in parts, and finding those that are due.
#include <numeric>
#include <set>

#include "api/book_impl.h"
#include "book/pay/due_holds.h"
#include "unit/support/card_book.h"
#include "unit/support/interruption.h"

namespace casbook::ledger_hold_changes_test {
namespace {

using namespace test_support;
using namespace std::chrono_literals;
using testing::HasSubstr;

using HoldChanges = CardBook;

TEST_F(HoldChanges, RaiseAndLowerOnceForEachId) {
  const Position placed = must(session.submit(hold("h", 30))).position;
  EXPECT_EQ(must(session.submit(change("h", "up", {80}))).available[0], 20);
  must(session.submit(change("h", "down", {50})));
  EXPECT_TRUE(must(session.submit(change("h", "up", {80}))).replayed);
  EXPECT_EQ(funds() + " " + describe("h"), "50/50 open 0 of 50");
  EXPECT_EQ(session.submit(change("h", "up", {81})).error().detail, "differs in: amount");
  EXPECT_EQ(session.submit(change("h", "up", {80, 2h})).error().detail, "differs in: ttl");
  EXPECT_EQ(must(session.submit(hold("h", 30))).position, placed);
  EXPECT_EQ(must(book.hold(payment_id("h"))).placed, placed);
  const HistoryLine lowered = must(book.history(card_)).back();
  EXPECT_EQ(
      std::tuple(lowered.payment.kind, lowered.change, lowered.held_change, lowered.payment.asked),
      std::tuple(PaymentKind::hold_change, 30, -30, 50));
}

TEST_F(HoldChanges, OnlyARaiseIsCheckedAsADebit) {
  must(session.submit(hold("h", 30)));
  const Error refused = session.submit(change("h", "much", {101})).error();
  EXPECT_EQ(std::tuple(refused.code, refused.recorded, refused.account),
            std::tuple(Code::insufficient_available, true, card_));
  fund(card_, 50);
  EXPECT_EQ(code_of(session.submit(change("h", "much", {101}))), Code::insufficient_available);
  must(session.change_account(card_, {AccountLimits{500, 500}, {}, Frozen::both}));
  EXPECT_EQ(code_of(session.submit(change("h", "frozen", {31}))), Code::account_frozen);
  must(session.submit(change("h", "less", {20})));
  must(session.submit(change("h", "longer", {.ttl = 2h})));
  EXPECT_EQ(funds(), "130/20");
}

TEST_F(HoldChanges, RestartTheTimeUnlessTheHoldIsDue) {
  must(session.submit(hold("h", 30)));
  step_time(50 * 60'000);
  must(session.submit(change("h", "longer", {.ttl = 1h})));
  step_time(50 * 60'000);
  EXPECT_TRUE(must(session.submit(change("h", "longer", {.ttl = 1h}))).replayed);
  EXPECT_EQ(must(session.expire_holds()), 0u);
  step_time(11 * 60'000);
  EXPECT_EQ(code_of(session.submit(change("h", "late", {.ttl = 1h}))), Code::hold_ended);
  EXPECT_EQ(funds() + " " + describe("h"), "100/0 expired 0 of 30");
}

TEST_F(HoldChanges, NameWhatIsWrong) {
  EXPECT_EQ(code_of(session.submit(change("h", "c", {1}))), Code::hold_missing);
  must(session.submit(hold("h", 30)));
  const auto detail = [&](const PaymentRequest& request) {
    return session.submit(request).error().detail;
  };
  EXPECT_THAT(detail(change("h", "c", {})), HasSubstr("an amount, a ttl or both"));
  EXPECT_THAT(detail(change("h", "c", {0})), HasSubstr("amount: expected"));
  EXPECT_THAT(detail(change("h", "c", {40, 0ms})), HasSubstr("ttl: expected"));
  EXPECT_THAT(detail(change("h", "h", {40})), HasSubstr("ID of its own"));
  EXPECT_THAT(detail(PaymentRequest::change_hold(payment_id("h"), hold_on("c", card_, 1), {40})),
              HasSubstr("postings: expected none"));
  EXPECT_THAT(detail({transfer("p", card_, shop_, 1), {.keeps_hold = true}}),
              HasSubstr("keeping the hold: expected none in a payment"));
  EXPECT_THAT(detail({without_postings("e"), {PaymentKind::hold_expiry}}),
              HasSubstr("kind: expected"));
  EXPECT_EQ(funds(), "70/30");
}

using PartialCaptures = CardBook;

TEST_F(PartialCaptures, TakeNoMoreThanTheAmountInAll) {
  must(session.submit(hold("h", 60)));
  must(session.submit(part("h", "a", 20)));
  must(session.submit(part("h", "b", 25)));
  EXPECT_TRUE(must(session.submit(part("h", "a", 20))).replayed);
  EXPECT_EQ(session.submit(capture("h", "a", 20)).error().detail,
            "differs in: whether the rest stays held");
  EXPECT_EQ(funds() + " " + describe("h"), "40/15 open 45 of 60");
  EXPECT_EQ(must(book.audit()).holds, 1u);
  EXPECT_EQ(session.submit(capture("h", "c", 16)).error().detail, "15 minor units are held");
  EXPECT_EQ(code_of(session.submit(change("h", "down", {45}))), Code::hold_exceeded);
  must(session.submit(change("h", "up", {70})));
  must(session.capture(payment_id("h"), transfer("c", card_, shop_, 16)));
  EXPECT_EQ(funds() + " " + describe("h"), "39/0 captured 61 of 70");
  const HoldEffect last = must(book.lookup(payment_id("c"))).hold;
  EXPECT_EQ(std::tuple(last.account, last.held_change, last.amount, last.captured),
            std::tuple(card_, -25, 70, 61));
}

TEST_F(PartialCaptures, LeaveTheRestToAVoidOrAnExpiryAndEndWithTheLastUnit) {
  for (const std::string id : {"voided", "due", "whole"}) {
    must(session.submit(hold(id, 30)));
    must(session.submit(part(id, id + "1", 10)));
  }
  must(session.void_hold(payment_id("voided")));
  must(session.submit(part("whole", "whole2", 20)));
  step_time(3'700'000);
  EXPECT_EQ(must(session.expire_holds()), 1u);
  EXPECT_EQ(describe("voided") + ", " + describe("due") + ", " + describe("whole"),
            "voided 10 of 30, expired 10 of 30, captured 30 of 30");
  EXPECT_EQ(funds(), "50/0");
  EXPECT_EQ(must(book.history(card_)).back().payment.hold.captured, 10);
}

TEST_F(PartialCaptures, AreRefundedSeparately) {
  must(session.submit(hold("h", 60)));
  must(session.submit(part("h", "a", 20)));
  must(session.submit(part("h", "b", 25)));
  const PaymentInfo kept = must(book.lookup(payment_id("a")));
  while (must(book.lookup(kept.id)).record_held) must(session.set_limits(world, kNoLimits));
  EXPECT_EQ(code_of(session.refund({kept.id, 21, kept}, without_postings("r"))),
            Code::refund_exceeded);
  must(session.refund({kept.id, 20, kept}, without_postings("r")));
  EXPECT_EQ(funds(), "60/15");
}

TEST_F(PartialCaptures, ThatRaceAreJudgedOneAfterTheOther) {
  must(session.submit(hold("h", 60)));
  Session other = must(book.open_session());
  const Interruption first(base::FaultPoint::payment_planned,
                           [&] { must(other.submit(part("h", "a", 40))); });
  EXPECT_EQ(code_of(session.submit(part("h", "b", 40))), Code::hold_exceeded);
  EXPECT_EQ(funds(), "40/20");
}

class DueHoldSearch : public CardBook {
 protected:
  std::string find_due(uint32_t cells_max = UINT32_MAX) {
    due_.follow(cells_max);
    std::set<std::string> ids;
    due_.visit_due(book::Age(core_->store, core_->tables).now_ms(),
                   [&](const book::HoldCell& cell) {
                     ids.insert(cell.id().value.text());
                     return true;
                   });
    return std::accumulate(ids.begin(), ids.end(), std::string());
  }

  const std::shared_ptr<const api::Core> core_ = BookAccess::core_of(book);
  book::DueHolds due_{core_->store, core_->tables};
};

TEST_F(DueHoldSearch, LearnsOfHoldsFromTheTableAndThenFromTheLogAlone) {
  must(session.submit(hold("a", 1)));
  EXPECT_EQ(find_due(), "");
  must(link({hold("b", 1), hold("c", 1)}));
  must(session.hold(hold_on("d", card_, 1), kHoldForever));
  must(session.submit(change("d", "sooner", {.ttl = 1min})));
  must(session.submit(change("c", "later", {.ttl = 3h})));
  step_time(120'000);
  EXPECT_EQ(find_due(0), "d");
  step_time(3'600'000);
  EXPECT_EQ(find_due(0), "abd");
  EXPECT_EQ(must(session.expire_holds()), 3u);
  EXPECT_EQ(find_due(0), "");
  step_time(7'200'000);
  EXPECT_EQ(find_due(0), "c");
}

TEST_F(DueHoldSearch, ReadsTheTableAgainWhenTheRingHasLostARecord) {
  EXPECT_EQ(find_due(), "");
  must(session.submit(hold("a", 1)));
  while (must(book.lookup(payment_id("a"))).record_held) must(session.set_limits(world, kNoLimits));
  step_time(3'700'000);
  EXPECT_EQ(find_due(0), "");
  EXPECT_EQ(find_due(), "a");
}

}  // namespace
}  // namespace casbook::ledger_hold_changes_test
