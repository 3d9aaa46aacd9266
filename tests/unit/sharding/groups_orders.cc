// Captures, refunds and payments of several postings across groups.
#include <gmock/gmock.h>

#include "daemon/serving/resize_request.h"
#include "protocol/reconciliation.h"
#include "support/group_books.h"

namespace casbook::groups_orders_test {
namespace {

using namespace test_support;
using namespace std::chrono_literals;
using Legs = GroupBooks::Legs;

const Legs kSale{{"alice", -50}, {"bob", 47}, {"fee", 3}};

// alice has 100 in group 1, where the fee account is too. bob is in group 2.
class Orders : public testing::Test {
 public:
  Orders() {
    books->found();
    books->move("bob", 2, 1);
    books->open("bank", kNoLimits);
    for (const char* account : {"alice", "bob", "fee"}) books->open(account);
    must(books->pay(payment_id("funds"), "bank", "alice", 100));
  }
  void TearDown() override { EXPECT_EQ(books->find_problems(), ""); }

  std::string funds() {
    return books->funds_of("alice") + " " + books->funds_of("bob") + " " + books->funds_of("fee");
  }
  void hold(Amount amount, std::chrono::milliseconds ttl) {
    must((*books)[1].session.hold(Payment(payment_id("h")).debit(books->handle_of("alice"), amount),
                                  ttl));
  }
  Code refund(const char* id, Amount amount) {
    return books->settle(id, {{"bob", -amount}, {"alice", amount}}, refund_of("sale"));
  }

  GroupFiles files{3};
  std::optional<GroupBooks> books{std::in_place, files};
};

TEST_F(Orders, BlockAMoveOfTheFeeAccountsSlotUntilTheyEnd) {
  EXPECT_EQ(code_of(books->order("sale", kSale)), Code::outcome_unknown);
  books->fence_max = 20ms;
  books->want("fee", 3, 2);
  EXPECT_EQ(code_of(books->try_move()), Code::wait_timeout);
  EXPECT_EQ(books->group_of("fee"), 1u);
  EXPECT_EQ(books->settle("sale", kSale), kDone);
  books->fence_max = 60s;
  books->move("fee", 3, 2);
  EXPECT_EQ(funds(), "50/0 47/0 3/0");
}

TEST_F(Orders, AreNotRefundedByRecordsThatContradictEachOther) {
  const sharding::RecordedPayment::Line payer{account_id("alice").value, "EUR", Side::debit, 5};
  const sharding::RecordedPayment::Line payee{account_id("bob").value, "EUR", Side::credit, 5,
                                              true};
  const sharding::Original original{.records = {{.group = 2, .lines = {payer, payee}}}};
  const api::Core& core = (*books)[1].pinned_session->core();
  const book::HoldTable table(core.store, core.tables);
  for (const uint32_t line : {1u, 2u})
    EXPECT_EQ(code_of(sharding::add_up_refunds(core, table, original, {&line, 1})), Code::damaged);
}

TEST_F(Orders, KeepAHoldFromEndingWhileItsCaptureCrosses) {
  hold(80, 1h);
  EXPECT_EQ(code_of(books->order("sale", kSale, part_of("h"))), Code::outcome_unknown);
  Session& session = (*books)[1].session;
  EXPECT_EQ(code_of(session.void_hold(payment_id("h"))), Code::backpressure);
  EXPECT_EQ(code_of(books->order("other", kSale, part_of("h"))), Code::backpressure);
  const api::Core& core = (*books)[1].pinned_session->core();
  EXPECT_FALSE(book::HoldTable(core.store, core.tables)
                   .find(book::HoldKey::of_hold(payment_id("h")))
                   .is_due(INT64_MAX - 1));
  EXPECT_EQ(books->settle("sale", kSale, part_of("h")), kDone);
  EXPECT_EQ(funds(), "20/30 47/0 3/0");
  EXPECT_EQ(must(session.void_hold(payment_id("h"))).captured, 50);
}

TEST_F(Orders, ThatAreUnderWayOutlastAResize) {
  hold(80, 1h);
  must(books->pay(payment_id("fee funds"), "bank", "fee", 10));
  const Legs legs{{"alice", -50}, {"fee", -4}, {"bob", 54}};
  const std::string id(128, 'x');
  EXPECT_EQ(code_of(books->order(id, legs, part_of("h"))), Code::outcome_unknown);
  EXPECT_EQ(funds(), "20/80 0/0 6/4");
  books.reset();
  must(daemon::resize(files.directories[0].path(), "book", {.holds = 3000}));
  books.emplace(files);
  EXPECT_EQ(books->settle(id, legs, part_of("h")), kDone);
  EXPECT_EQ(funds(), "20/30 54/0 6/0");
}

TEST_F(Orders, MayHaveAFeeOfZeroInEitherGroup) {
  EXPECT_EQ(books->settle("sale", {{"alice", -5}, {"bob", 5}, {"fee", 0}}), kDone);
  EXPECT_EQ(books->settle("other", {{"alice", -7}, {"fee", 7}, {"bob", 0}}), kDone);
  EXPECT_EQ(books->settle("none", {{"alice", -7}, {"alice", 7}, {"bob", 0}}), Code::bad_argument);
  EXPECT_EQ(funds(), "88/0 5/0 7/0");
  EXPECT_EQ(refund("r1", 5), kDone);
  EXPECT_EQ(books->settle("r2", {{"fee", -7}, {"alice", 7}}, refund_of("other")), kDone);
  EXPECT_EQ(funds(), "100/0 0/0 0/0");
}

TEST_F(Orders, ReachAPayeeWithALongId) {
  const std::string payee = std::string(59, 'x') + "{bob}";
  books->open(payee);
  EXPECT_EQ(books->settle("pair", {{"alice", -5}, {payee, 5}}), kDone);
  EXPECT_EQ(books->settle("sale", {{"alice", -5}, {payee, 4}, {"fee", 1}}), kDone);
  EXPECT_EQ(must((*books)[1].book.lookup(payment_id("sale"))).counterparty.account.value.text(),
            payee);
  books->move("bob", 3, 2);
  EXPECT_EQ(books->settle("back", {{payee, -4}, {"alice", 4}}, refund_of("sale")), kDone);
  EXPECT_EQ(books->funds_of(payee), "5/0");
}

TEST_F(Orders, MayHaveSevenPayers) {
  Legs legs;
  for (int i = 0; i < 7; ++i) {
    legs.emplace_back("{alice}" + std::to_string(i), -1);
    books->open(legs.back().first, kNoLimits);
  }
  legs.emplace_back("bob", 7);
  EXPECT_EQ(books->settle(std::string(128, 'x'), legs), kDone);
  EXPECT_EQ(books->funds_of("{alice}6") + " " + books->funds_of("bob"), "-1/0 7/0");
  EXPECT_FALSE(must((*books)[1].book.lookup(payment_id(std::string(128, 'x')))).linked);
}

TEST_F(Orders, CountARefundFromItsBeginningUntilItIsRefused) {
  EXPECT_EQ(books->settle("sale", kSale), kDone);
  must((*books)[1].session.change_account(books->handle_of("alice"), {.frozen = Frozen::credits}));
  EXPECT_EQ(code_of(books->order("r1", {{"bob", -40}, {"alice", 40}}, refund_of("sale"))),
            Code::outcome_unknown);
  EXPECT_EQ(refund("r2", 8), Code::refund_exceeded);
  EXPECT_EQ(refund("r1", 40), Code::account_frozen);
  must((*books)[1].session.change_account(books->handle_of("alice"), {.frozen = Frozen::no}));
  EXPECT_EQ(refund("r2", 47), kDone);
  EXPECT_EQ(funds(), "97/0 0/0 3/0");
}

TEST_F(Orders, AddUpTheRefundsOfAllGroupsThatAnAccountHasBeenIn) {
  EXPECT_EQ(books->settle("sale", kSale), kDone);
  must(books->pay(payment_id("more"), "bank", "bob", 100));
  uint32_t revision = 1;
  Amount left = 47;
  for (const uint32_t group : {3, 1, 2, 3}) {
    EXPECT_EQ(refund(("r" + std::to_string(revision)).c_str(), 10), kDone);
    left -= 10;
    books->move("bob", group, ++revision);
    EXPECT_EQ(refund("beyond", left + 1), Code::refund_exceeded) << group;
  }
  EXPECT_EQ(refund("rest", left), kDone);
}

TEST_F(Orders, LetTheLibraryCountWhatAnAccountRefundedWhileItWasAway) {
  must(books->pay(payment_id("sale"), "alice", "fee", 50));
  const PaymentInfo sale = must((*books)[1].book.lookup(payment_id("sale")));
  books->move("fee", 3, 2);
  EXPECT_EQ(books->settle("away", {{"fee", -30}, {"alice", 30}}, refund_of("sale")), kDone);
  books->move("fee", 1, 3);
  Session& session = (*books)[1].session;
  EXPECT_EQ(code_of(session.refund({sale.id, 21}, Payment(payment_id("home")))),
            Code::refund_exceeded);
  must(session.refund({sale.id, 15}, Payment(payment_id("home"))));
  EXPECT_EQ(must((*books)[1].book.refunded(sale))[1], 45);
  books->move("fee", 3, 4);
  EXPECT_EQ(books->settle("x", {{"fee", -6}, {"alice", 6}}, refund_of("sale")),
            Code::refund_exceeded);
  EXPECT_EQ(books->settle("x", {{"fee", -5}, {"alice", 5}}, refund_of("sale")), kDone);
}

TEST_F(Orders, AreRecordedWholeInBothGroups) {
  hold(80, 1h);
  EXPECT_EQ(books->settle("sale", kSale, part_of("h")), kDone);
  for (const char* account : {"alice", "bob"}) {
    const Book& book = books->home_of(account).book;
    const PaymentInfo sale = must(book.history(books->handle_of(account))).back().payment;
    Legs legs;
    for (const Posting& posting : book::postings_of(sale))
      legs.emplace_back(book::name_party(sale, legs.size(),
                                         must(book.account_info(posting.account)).id.value.text()),
                        book::signed_amount(posting));
    EXPECT_EQ(legs, kSale);
    EXPECT_EQ(std::tuple(sale.kind, sale.related, sale.keeps_hold),
              std::tuple(PaymentKind::capture, payment_id("h"), true));
  }
}

TEST_F(Orders, RefundFromTwoGroupsAtOnceOrNotAtAll) {
  const Legs back{{"bob", -47}, {"fee", -3}, {"alice", 50}};
  EXPECT_EQ(books->settle("sale", kSale), kDone);
  must(books->pay(payment_id("spent"), "fee", "bank", 1));
  EXPECT_EQ(books->settle("r1", back, refund_of("sale")), Code::insufficient_available);
  EXPECT_EQ(funds(), "50/0 47/0 2/0");
  must(books->pay(payment_id("more"), "bank", "fee", 10));
  EXPECT_EQ(books->settle("r2", back, refund_of("sale")), kDone);
  EXPECT_EQ(books->settle("r3", {{"fee", -1}, {"alice", 1}}, refund_of("sale")),
            Code::refund_exceeded);
  EXPECT_EQ(funds(), "100/0 0/0 9/0");
}

TEST_F(Orders, GiveNoPayerMoreThanItPaidWhenRefundsOfTwoGroupsRace) {
  EXPECT_EQ(books->settle("sale", {{"alice", -10}, {"bank", -10}, {"bob", 10}, {"fee", 10}}),
            kDone);
  EXPECT_EQ(code_of(books->order("far", {{"bob", -6}, {"alice", 6}}, refund_of("sale"))),
            Code::outcome_unknown);
  EXPECT_EQ(books->settle("near", {{"fee", -6}, {"alice", 6}}, refund_of("sale")), kDone);
  EXPECT_EQ(refund("far", 6), Code::refund_exceeded);
  EXPECT_EQ(refund("rest", 4), kDone);
  EXPECT_EQ(books->settle("x", {{"fee", -1}, {"alice", 1}}, refund_of("sale")),
            Code::refund_exceeded);
  EXPECT_EQ(funds(), "100/0 6/0 4/0");
}

TEST_F(Orders, RefuseARefundWhoseLimitAMoveHasOutdated) {
  const Legs back{{"bob", -47}, {"fee", -3}, {"alice", 50}};
  EXPECT_EQ(books->settle("sale", kSale), kDone);
  must(books->pay(payment_id("more"), "bank", "fee", 10));
  EXPECT_EQ(code_of(books->order("late", back, refund_of("sale"))), Code::outcome_unknown);
  books->move("fee", 3, 2);
  books->fate = [](const sharding::Envelope& sent) {
    const auto* credits = std::get_if<sharding::Credits>(&sent.request);
    return credits && credits->source == 2 ? GroupBooks::Fate::request_lost
                                           : GroupBooks::Fate::arrives;
  };
  EXPECT_EQ(books->settle("away", {{"fee", -3}, {"alice", 3}}, refund_of("sale")), kDone);
  books->move("fee", 1, 3);
  books->fate = [](const sharding::Envelope&) { return GroupBooks::Fate::arrives; };
  EXPECT_EQ(books->settle("late", back, refund_of("sale")), Code::payee_missing);
  EXPECT_EQ(funds(), "53/0 47/0 10/0");
}

// Sends the open crossing to group 2 after `change` has altered it.
void send_altered(GroupBooks& books, const std::function<void(sharding::Credits&)>& change) {
  books.fate = [](const sharding::Envelope&) { return GroupBooks::Fate::request_lost; };
  (void)sharding::CreditSender(*books[1].pinned_session, books, 2).deliver();
  books.fate = [](const sharding::Envelope&) { return GroupBooks::Fate::arrives; };
  sharding::Envelope sent = must(sharding::decode_request(books.requests.back().second));
  change(std::get<sharding::Credits>(sent.request));
  must(sharding::decode_answer(books.answer(2, sharding::encode(sent))));
}

void send_altered_credit(GroupBooks& books, const std::function<void(sharding::Credit&)>& change) {
  send_altered(books, [&](sharding::Credits& sent) {
    sharding::Credit credit = sharding::unpack_credits(sent.credits).value().at(0);
    change(credit);
    sent.credits = sharding::pack_credits(std::array{&std::as_const(credit)});
  });
}

TEST_F(Orders, WithAHalfRecordAreFullyRefundable) {
  EXPECT_EQ(code_of(books->order("sale", kSale)), Code::outcome_unknown);
  send_altered_credit(*books, [](auto& credit) { credit = credit.make_booking(); });
  EXPECT_EQ(books->settle("sale", kSale), kDone);
  const auto bookings = must(books->ask(kTestCluster, 2, sharding::ListBookings{1}, {})).bookings;
  EXPECT_FALSE(sharding::determines_other_booking(bookings.at(0)));
  EXPECT_EQ(refund("part", 7), kDone);
  EXPECT_EQ(books->settle("rest", {{"bob", -40}, {"fee", -3}, {"alice", 43}}, refund_of("sale")),
            kDone);
  EXPECT_EQ(refund("x", 1), Code::refund_exceeded);
  EXPECT_EQ(funds(), "100/0 0/0 0/0");
}

TEST_F(Orders, AreNotDecidedBeforeTheBatchThatPrecedesThem) {
  EXPECT_EQ(code_of(books->order("sale", kSale)), Code::outcome_unknown);
  send_altered(*books, [](auto& sent) { sent.after = --sent.settled; });
  EXPECT_EQ(books->funds_of("bob"), "0/0");
}

class AlteredOrders : public Orders {
  void TearDown() override {}
};

TEST_F(AlteredOrders, FailTheAuditAlthoughTheLedgerSumsToZero) {
  EXPECT_EQ(code_of(books->order("sale", kSale)), Code::outcome_unknown);
  send_altered_credit(*books,
                      [](auto& credit) { credit.lines[2].account = account_id("bank").value; });
  EXPECT_EQ(books->settle("sale", kSale), kDone);
  EXPECT_EQ(books->find_problems(),
            "payment \"sale\" is recorded differently in group 1 and group 2; ");
}

TEST_F(Orders, LeaveNoIdsInTheTargetOfARolledBackMove) {
  for (int i = 0; i < 20; ++i)
    must(
        books->pay(payment_id("a payment with a long ID " + std::to_string(i)), "alice", "fee", 1));
  const uint64_t before = (*books)[3].book.status().payment_entries;
  uint64_t most = 0;
  books->fate = [&](const sharding::Envelope& sent) {
    const auto* step = std::get_if<sharding::MoveStep>(&sent.request);
    most = std::max(most, (*books)[3].book.status().payment_entries);
    return step && step->page == 2 ? GroupBooks::Fate::request_lost : GroupBooks::Fate::arrives;
  };
  books->want("alice", 3, 2);
  EXPECT_EQ(code_of(books->try_move()), Code::io_error);
  EXPECT_EQ(most, before + 20);
  EXPECT_EQ((*books)[3].book.status().payment_entries, before);
  books->fate = [](const sharding::Envelope&) { return GroupBooks::Fate::arrives; };
  books->move("alice", 3, 2);
  EXPECT_TRUE(
      must(books->pay(payment_id("a payment with a long ID 7"), "alice", "fee", 1)).replayed);
}

}  // namespace
}  // namespace casbook::groups_orders_test
