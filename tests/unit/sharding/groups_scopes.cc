// The scope of an ID, and the short path of a sharded book.
#include <gmock/gmock.h>

#include "api/payment_search.h"
#include "base/clock.h"
#include "book/accounts/slot_check.h"
#include "book/pay/refunded_sums.h"
#include "daemon/serving/resize_request.h"
#include "journal/record_body.h"
#include "log/payment_words.h"
#include "support/group_books.h"

namespace casbook::groups_scopes_test {
namespace {

using namespace test_support;
using namespace std::chrono_literals;

// The parameter is the group of ben, which is not that of ann.
class SharedId : public testing::TestWithParam<uint32_t> {
 public:
  SharedId() {
    books.found();
    for (const char* name : {"ann", "{ann}2", "ben", "{ben}2", "shop"}) books.open(name, kNoLimits);
    books.move("shop", 3, 1);
    books.move("ben", GetParam(), 2);
  }

  Payment debit(const std::string& id, const std::string& account, Amount amount) {
    return Payment(payment_id(id)).debit(books.handle_of(account), amount);
  }

  GroupFiles files{3};
  GroupBooks books{files};
};

TEST_P(SharedId, PaysOnceForEachSlot) {
  for (const bool is_retry : {false, true}) {
    for (const std::string payer : {"ann", "ben"})
      EXPECT_EQ(must(books.pay(payment_id("p"), payer, "{" + payer + "}2", 5)).replayed, is_retry);
    EXPECT_EQ(code_of(books.pay(payment_id("p"), "{ben}2", "ben", 5)), Code::payment_conflict);
    books.move("ben", 1, 3);
  }
  EXPECT_THAT(books[1].book.lookup(payment_id("p")).error().detail, testing::HasSubstr("--payer"));
  EXPECT_EQ(books.funds_of("ben") + books.find_problems(), "-5/0");
}

TEST_P(SharedId, NamesAHoldOfEachSlot) {
  const std::string id(60, 'h');
  must(books[1].session.hold(debit(id, "ann", 10), 1h));
  must(books[GetParam()].session.hold(debit(id, "ben", 20), 1h));
  books.move("ben", 1, 3);
  EXPECT_EQ(code_of(books[1].session.void_hold(payment_id(id))), Code::bad_argument);
  must(books[1].session.capture(payment_id(id),
                                debit("c", "ben", 15).credit(books.handle_of("{ben}2"), 15)));
  EXPECT_EQ(books.settle("c2", {{"ann", -4}, {"shop", 4}}, part_of(id)), kDone);
  EXPECT_EQ(must(api::read_hold(books[1].book, payment_id(id), slot_of("ben"))).captured, 15);
  EXPECT_EQ(books.funds_of("ann") + " " + books.funds_of("ben") + books.find_problems(),
            "-10/6 -15/0");
}

TEST_P(SharedId, CrossesAndIsRefundedForEachPayer) {
  EXPECT_EQ(code_of(books.send(payment_id("p"), "ann", "shop", 5)), Code::outcome_unknown);
  (void)books.send(payment_id("p"), "ben", "shop", 7);
  must(books.deliver());
  must(books.pay(payment_id("p"), "ben", "shop", 7));
  EXPECT_EQ(books.settle("r1", {{"shop", -6}, {"ann", 6}}, refund_of("p")), Code::refund_exceeded);
  EXPECT_EQ(books.settle("r2", {{"shop", -5}, {"ann", 5}}, refund_of("p")), kDone);
  EXPECT_EQ(books.settle("r3", {{"shop", -7}, {"ben", 7}}, refund_of("p")), kDone);
  EXPECT_EQ(books.funds_of("shop") + books.find_problems(), "0/0");
}

TEST_P(SharedId, HasARefundedSumForEachPayerAfterThePayeeHasMoved) {
  base::injected_clock.virtual_ns = base::wall_clock_ms() * base::kNsPerMs;
  for (const char* payer : {"ann", "ben"}) must(books.pay(payment_id("p"), payer, "shop", 5));
  base::injected_clock = {};
  const auto refund = [&](const char* id, const char* payer, Amount amount) {
    return books.settle(id, {{"shop", -amount}, {payer, amount}}, refund_of("p"));
  };
  books.move("shop", 1, 3);
  EXPECT_EQ(refund("r1", "ann", 5), kDone);
  EXPECT_EQ(refund("r2", "ben", 3), kDone);
  books.move("shop", 3, 4);
  EXPECT_EQ(refund("r3", "ann", 1), Code::refund_exceeded);
  EXPECT_EQ(refund("r4", "ben", 3), Code::refund_exceeded);
  EXPECT_EQ(refund("r5", "ben", 2), kDone);
  EXPECT_EQ(books.funds_of("shop") + books.find_problems(), "0/0");
}

INSTANTIATE_TEST_SUITE_P(InGroup, SharedId, testing::Values(2, 3));

// Both payers have received a part of one sale, in different groups.
class ReorderedRefund : public testing::Test {
 public:
  ReorderedRefund() {
    books.found();
    for (const char* name : {"ann", "fees", "shop"}) books.open(name, kNoLimits);
    books.move("shop", 2, 1);
    EXPECT_EQ(books.settle("sale", {{"ann", -20}, {"fees", 10}, {"shop", 10}}), kDone);
  }

  const GroupBooks::Legs first{{"fees", -1}, {"shop", -1}, {"ann", 2}};
  const GroupBooks::Legs second{{"shop", -1}, {"fees", -1}, {"ann", 2}};
  GroupFiles files{2};
  GroupBooks books{files};
};

TEST_F(ReorderedRefund, IsRefusedByTheGroupThatHasPaidIt) {
  EXPECT_EQ(books.settle("r", first, refund_of("sale")), kDone);
  EXPECT_EQ(books.settle("r", second, refund_of("sale")), Code::payment_conflict);
  EXPECT_EQ(books.funds_of("ann") + books.find_problems(), "-18/0");
}

TEST_F(ReorderedRefund, IsNotPaidTwiceIfBothOrdersBeginTogether) {
  for (const GroupBooks::Legs& legs : {first, second})
    EXPECT_EQ(code_of(books.order("r", legs, refund_of("sale"))), Code::outcome_unknown);
  for (const GroupBooks::Legs& legs : {first, second})
    EXPECT_EQ(books.settle("r", legs, refund_of("sale")), Code::payment_conflict);
  EXPECT_EQ(books.funds_of("ann") + books.find_problems(), "-20/0");
}

TEST(ShardedBook, RefusesTheIdOfAnotherSlotUnlessThePayerHasLeft) {
  const GroupFiles files(2);
  GroupBooks books(files);
  books.found();
  const Account ann = books.open("ann", kNoLimits);
  const Account ben = books.open("ben", kNoLimits);
  const auto pay = [&](Account payer, Account payee) {
    return code_of(books[1].session.pay(Payment(payment_id("p")).debit(payer, 1).credit(payee, 1)));
  };
  EXPECT_EQ(pay(ann, ben), kDone);
  EXPECT_EQ(pay(ben, ann), Code::payment_conflict);
  books.move("ben", 2, 1);
  EXPECT_EQ(pay(ben, ann), Code::slot_moved);
}

// Packs the payment as the journal does, copies it as the archive does, and reads the copy.
std::vector<uint64_t> pack_and_read(const commit::Store& store, const commit::PaymentImage& payment,
                                    uint64_t lsn) {
  std::vector<std::byte> room(journal::room_after(0)), copy_room = room;
  journal::BodyWriter writer(store.paid_cells(), room);
  journal::BodyWriter copy(store.paid_cells(), copy_room);
  journal::BodyRecord record;
  if (!writer.add(payment, lsn, room.size()) ||
      !journal::BodyReader({room.data(), writer.finish()}).next(record) ||
      !copy.copy(record, room.size()))
    return {};
  journal::BodyReader reader({copy_room.data(), copy.finish()});
  if (!reader.next(record)) return {};
  log::EncodedRecord scratch;
  const auto words = reader.expand(record, scratch);
  return {words.begin(), words.end()};
}

TEST(ShardedBook, ShortPathPaymentsAreReplayedByTheNextSlotOwner) {
  const GroupFiles files(2);
  GroupBooks books(files);
  books.found();
  for (const char* name : {"{a}1", "{a}2"}) books.open(name, kNoLimits);
  const auto make = [&](const std::string& id) {
    return Payment(payment_id(id))
        .credit(books.handle_of("{a}2"), 1)
        .debit(books.handle_of("{a}1"), 1);
  };
  Session& session = books[1].session;
  must(session.pay(make("first")));
  const Lease lease = must(session.try_acquire("{b}", {.ttl = 1h})).lease;
  const commit::Store& store = books[1].pinned_session->core().store;
  const std::string long_id(30, 'x');
  for (const Payment& payment : {make("7"), Payment(make(long_id).guard(lease))}) {
    const uint64_t lsn = must(session.pay(payment)).position.lsn();
    commit::PaymentImage words;
    ASSERT_TRUE(log::fetch_payment_words(store, lsn, words));
    log::EncodedRecord record;
    ASSERT_TRUE(log::expand_payment(store.paid_cells(), words, lsn, record));
    EXPECT_TRUE(log::find_payment_words(store.paid_cells(), record.span(), words));
    EXPECT_THAT(pack_and_read(store, words, lsn), testing::ElementsAreArray(record.span()));
  }
  const Payment late = make("late");
  books.move("{a}", 2, 1);
  EXPECT_EQ(code_of(session.pay(late)), Code::slot_moved);
  for (const std::string& id : {std::string("7"), long_id})
    EXPECT_TRUE(must(books[2].session.pay(make(id))).replayed);
  EXPECT_EQ(books.find_problems(), "");
}

// Leaves the book as a conversion does, so that its payments so far have no scoped ID.
void end_unscoped_ids(sharding::PinnedSession& session) {
  const api::Core& core = session.core();
  const auto head = commit::read_cell<book::kScopesBegun + 1>(
      core.store, session.writer().executor(), core.tables.hold(0));
  commit::WriteSet set;
  set.describe(commit::Kind::move_horizon, base::wall_clock_ms());
  set.set(core.tables.hold(0), book::kScopesBegun, head.version, 2, head.value[book::kScopesBegun]);
  ASSERT_EQ(session.writer().commit(set).outcome, commit::Outcome::committed);
}

TEST(ShardedBook, CountsRefundsOfAPaymentWithoutAScopedIdUnderAKeyWithoutTheLsn) {
  const GroupFiles files(2);
  GroupBooks books(files);
  Session& session = books[1].session;
  const Account payer = books.open("{a}1", kNoLimits);
  const Account payee = books.open("{a}2");
  must(session.pay(Payment(payment_id("p")).debit(payer, 5).credit(payee, 5)));
  const PaymentInfo sale = must(books[1].book.lookup(payment_id("p")));
  end_unscoped_ids(*books[1].pinned_session);
  books.found();
  books.move("{a}", 2, 1);
  EXPECT_EQ(books.settle("r1", {{"{a}2", -3}, {"{a}1", 3}}, refund_of("p")), kDone);
  const api::Core& core = books[2].pinned_session->core();
  const auto key = book::HoldKey::of_moved_refunds(sale, book::name_of(account_id("{a}2")));
  EXPECT_EQ(must(book::read_sums(book::HoldTable(core.store, core.tables), key)).sums,
            (book::Refunded{3, 3}));
  books.move("{a}", 1, 2);
  EXPECT_EQ(must(books[1].book.refunded(sale)), (book::Refunded{3, 3}));
}

// The payment "old" has no scoped ID, so its sum has the other key.
TEST(ShardedBook, FindsBothKindsOfRefundedSumAfterAResize) {
  const GroupFiles files(2);
  std::optional<GroupBooks> books(files);
  const Account payer = books->open("{a}1", kNoLimits);
  const Account payee = books->open("{a}2", kNoLimits);
  must((*books)[1].session.pay(Payment(payment_id("old")).debit(payer, 5).credit(payee, 5)));
  end_unscoped_ids(*(*books)[1].pinned_session);
  books->found();
  must(books->pay(payment_id("new"), "{a}1", "{a}2", 5));
  const std::array sales{must((*books)[1].book.lookup(payment_id("old"))),
                         must((*books)[1].book.lookup(payment_id("new")))};
  books->move("{a}", 2, 1);
  for (const std::string id : {"old", "new"})
    EXPECT_EQ(books->settle(id + "-refund", {{"{a}2", -4}, {"{a}1", 4}}, refund_of(id)), kDone);
  books->move("{a}", 1, 2);
  books.reset();
  must(daemon::resize(files.directories[0].path(), "book", {.holds = 1500}));
  books.emplace(files);
  for (const PaymentInfo& sale : sales)
    EXPECT_EQ(must((*books)[1].book.refunded(sale)), (book::Refunded{4, 4}));
}

TEST(ShardedBook, StopsGrantingALeaseWhoseSlotHasLeft) {
  const GroupFiles files(3);
  GroupBooks books(files);
  books.found();
  books.move("job", 2, 1);
  EXPECT_EQ(code_of(books[1].session.try_acquire("job", {.ttl = 1h})), Code::slot_moved);
  must(books[2].session.try_acquire("job", {.ttl = 1h}));
}

}  // namespace
}  // namespace casbook::groups_scopes_test
