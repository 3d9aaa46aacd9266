// Tests linked payments that include holds, the steps of holds, and refunds.
#include "unit/support/card_book.h"

namespace casbook::ledger_mixed_lists_test {
namespace {

using namespace test_support;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Pair;

using MixedLists = CardBook;

PaymentRequest refund_by(std::string_view of, std::string_view id, Amount amount) {
  return PaymentRequest::refund({payment_id(of), amount}, without_postings(id));
}

TEST_F(MixedLists, LetEachMemberSeeWhatTheEarlierOnesDid) {
  must(session.pay(transfer("sale", card_, shop_, 40)));
  must(link({hold("a", 30), hold("b", 30)}));
  const std::vector list{
      cancel("a", "v"),      change("b", "up", {60}),     part("b", "p", 10),
      capture("b", "c", 45), refund_by("sale", "r1", 15), refund_by("sale", "r2", 25),
      hold("n", 45)};
  const auto receipts = must(link(list));
  EXPECT_EQ(funds() + " " + describe("a") + ", " + describe("b") + ", " + list_holds(),
            "0/45 voided 0 of 30, captured 55 of 60, n");
  const auto again = must(link(list));
  std::vector<Amount> available;
  for (size_t i = 0; i < list.size(); ++i) {
    EXPECT_EQ(std::tuple(again[i].replayed, again[i].position, again[i].available),
              std::tuple(true, receipts[0].position, receipts[i].available));
    available.push_back(receipts[i].available[0]);
  }
  EXPECT_THAT(available, ElementsAre(30, 0, 0, 5, 20, 45, 0));
  std::vector<std::pair<Amount, Amount>> changes;
  for (const HistoryLine& line : must(book.history(card_, receipts[0].position)))
    changes.emplace_back(line.change, line.held_change);
  EXPECT_THAT(changes, ElementsAre(Pair(30, -30), Pair(-30, 30), Pair(0, -10), Pair(5, -50),
                                   Pair(15, 0), Pair(25, 0), Pair(-45, 45)));
  EXPECT_EQ(code_of(session.submit(refund_by("sale", "r3", 1))), Code::refund_exceeded);
  must(session.submit(refund_by("c", "r4", 45)));
}

TEST_F(MixedLists, DoNothingIfOneMemberIsRefused) {
  must(session.pay(transfer("sale", card_, shop_, 40)));
  must(session.submit(hold("a", 30)));
  const Error recorded =
      link({cancel("a", "v"), refund_by("sale", "r", 9), hold("big", 70)}).error();
  EXPECT_EQ(std::tuple(recorded.code, recorded.payment),
            std::tuple(Code::insufficient_available, 2u));
  EXPECT_EQ(code_of(session.submit(cancel("a", "v"))), Code::linked_refused);
  const Error twice = link({refund_by("sale", "r1", 30), refund_by("sale", "r2", 11)}).error();
  EXPECT_EQ(std::tuple(twice.code, twice.payment), std::tuple(Code::refund_exceeded, 1u));
  EXPECT_EQ(code_of(link({part("a", "p1", 20), part("a", "p2", 11)})), Code::hold_exceeded);
  EXPECT_THAT(link({cancel("a", "v1"), capture("a", "c", 1)}).error().detail,
              HasSubstr("earlier payment"));
  EXPECT_THAT(link({hold("b", 1), capture("b", "c", 1)}).error().detail,
              HasSubstr("its own holds"));
  EXPECT_EQ(funds() + " " + describe("a") + " " + list_holds(), "30/30 open 0 of 30 a");
  EXPECT_EQ(must(book.refunded(must(book.lookup(payment_id("sale")))))[0], 0);
}

TEST_F(MixedLists, VoidAHoldOnlyOnce) {
  must(session.submit(hold("a", 30)));
  must(link({cancel("a", "v1"), transfer("fee1", card_, shop_, 2)}));
  EXPECT_EQ(code_of(link({cancel("a", "v2"), transfer("fee2", card_, shop_, 2)})),
            Code::hold_ended);
  EXPECT_EQ(funds(), "98/0");
}

TEST_F(MixedLists, KeepTheListOfOpenHoldsIntactWhicheverNeighboursEnd) {
  const std::string names = "abcd";
  for (uint32_t ended = 1; ended < 16; ++ended) {
    const std::string round = std::to_string(ended);
    std::vector<PaymentRequest> placing, ending;
    std::string expected;
    for (size_t i = 0; i < names.size(); ++i) {
      const std::string id = names[i] + round;
      placing.push_back(hold(id, 1));
      if (ended >> i & 1)
        ending.insert(ended % 3 == 0 ? ending.begin() : ending.end(), cancel(id, "v" + id));
      else
        expected += id;
    }
    const std::string newest = "n" + round;
    ending.insert(ending.begin() + 1, hold(newest, 1));
    must(link(placing));
    must(link(ending));
    ASSERT_EQ(list_holds(), expected + newest);
    for (const HoldInfo& open : must(book.holds(card_))) must(session.void_hold(open.id));
  }
}

// The size is judged by the request alone, so the largest list that is accepted must also commit.
TEST_F(MixedLists, FitIntoOneCommitOrAreRefusedForTheirSize) {
  for (const size_t id_bytes : {4, 40, 128}) {
    std::vector<PaymentRequest> placing, ending;
    for (uint32_t i = 0; i < 32; ++i) {
      const std::string id = std::string(id_bytes - 2, 'h') + std::to_string(10 + i);
      placing.push_back(hold(id, 1));
      placing.back().payment.reference(std::string(kReferenceBytesMax, 'r'));
    }
    for (Result<std::vector<Receipt>> placed = link(placing); !placed; placed = link(placing)) {
      ASSERT_THAT(placed.error().detail, HasSubstr("too large"));
      placing.pop_back();
    }
    EXPECT_GE(placing.size(), id_bytes == 128 ? 6u : 12u);
    for (const PaymentRequest& placed : placing)
      ending.push_back(PaymentRequest::void_hold(placed.payment.id(), Payment(fresh_id())));
    must(link(ending));
    EXPECT_EQ(funds(), "100/0");
  }
}

}  // namespace
}  // namespace casbook::ledger_mixed_lists_test
