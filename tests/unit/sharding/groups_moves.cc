// Tests slot moves and the state that moves with a slot.
#include <thread>

#include <gmock/gmock.h>

#include "book/file_block.h"
#include "book/spill/spill_state.h"
#include "log/durable.h"
#include "log/log_reader.h"
#include "protocol/group_server.h"
#include "spill/id_store.h"
#include "support/dated_id.h"
#include "support/group_books.h"

namespace casbook::groups_moves_test {
namespace {

using namespace test_support;
using namespace std::chrono_literals;
using testing::HasSubstr;
using Fate = GroupBooks::Fate;

// {a}1 has 100, in group 1 of two.
class SlotMove : public testing::Test {
 public:
  SlotMove() {
    books.found();
    books.open("bank", kNoLimits), books.open("{a}1"), books.open("{a}2");
    must(books.pay(payment_id("funds"), "bank", "{a}1", 100));
  }
  Payment payment(const PaymentId& id, Amount amount) {
    return Payment(id)
        .debit(books.handle_of("{a}1"), amount)
        .credit(books.handle_of("{a}2"), amount);
  }
  Payment payment(const char* id, Amount amount) { return payment(payment_id(id), amount); }
  Payment hold(const char* id, Amount amount) {
    return Payment(payment_id(id)).debit(books.handle_of("{a}1"), amount);
  }
  Session& session() { return books.home_of("{a}").session; }
  void move_to(uint32_t group) { books.move("{a}", group, books.layout.revision + 1); }
  // Calls `act` before each message that is sent in that phase of group 1.
  void during(book::MovePhase phase, const std::function<void()>& act) {
    books.fate = [this, phase, act](const sharding::Envelope&) {
      if (books[1].pinned_session->slots().head().move.phase == phase) act();
      return Fate::arrives;
    };
  }

  GroupFiles files{2};
  GroupBooks books{files};
};

TEST_F(SlotMove, MovesAccountsUnchangedAndDisablesThemInTheSource) {
  const AccountOptions options{"EUR", {-5, 900}, 42, {1, 2}};
  const Account left = must(session().open_account(account_id("{a}3"), options));
  must(session().change_account(left, {.frozen = Frozen::debits}));
  must(session().close_account(books.handle_of("{a}2")));
  const AccountInfo before = must(books[1].book.account_info(left));
  const Payment stale = payment("stale", 1);
  step_time(5000);
  move_to(2);
  const AccountInfo after = must(books[2].book.account_info(books.handle_of("{a}3")));
  EXPECT_EQ(
      std::tie(after.limits, after.code, after.user_data, after.opened_ms, after.frozen),
      std::tie(options.limits, options.code, options.user_data, before.opened_ms, before.frozen));
  EXPECT_TRUE(must(books[2].book.account_info(books.handle_of("{a}2"))).closed);
  EXPECT_EQ(books.funds_of("{a}1"), "100/0");
  EXPECT_EQ(books.find_problems(), "");

  const Route route = must(books[1].book.route(account_id("{a}3")));
  EXPECT_EQ(std::tuple(route.slot, route.group, route.is_here), std::tuple(15495u, 2u, false));
  Session& former = books[1].session;
  EXPECT_THAT(former.pay(stale).error().message(), HasSubstr("slot 15495 is in group 2"));
  EXPECT_THAT((std::vector{
                  code_of(books[1].book.balance(left)), code_of(books[1].book.balances({&left, 1})),
                  code_of(former.set_limits(left, {})), code_of(former.close_account(left)),
                  code_of(former.pay_linked({&stale, 1})),
                  code_of(former.open_account(account_id("{a}4"), options))}),
              testing::Each(Code::slot_moved));
}

// Returns the funds after each kind of request was made before a move, and again after it.
std::string send_twice(GroupBooks& books,
                       const std::function<Payment(const char*, Amount)>& payment) {
  const auto send_all = [&] {
    Session& session = books.home_of("{a}").session;
    const Payment list[] = {payment("list 1", 2), payment("a list's id of more than 16 bytes", 3)};
    const auto hold = Payment(payment_id("hold")).debit(books.handle_of("{a}1"), 20);
    return std::vector{
        must(session.pay(payment("plain", 1))).time_ms, must(session.pay_linked(list))[1].time_ms,
        session.pay(payment("refused", 500)).error().time_ms, must(session.hold(hold, 1h)).time_ms,
        must(session.capture(payment_id("hold"), payment("capture", 10))).time_ms};
  };
  const auto first = send_all();
  step_time(1000);
  books.move("{a}", 2, 1);
  if (base::mutated(base::Mutant::ids_left_behind))
    must(books.home_of("{a}").session.pay(payment("plain", 1)));
  else if (send_all() != first)
    return "other answers";
  return books.funds_of("{a}1");
}

TEST_F(SlotMove, MovesTheOriginalResultsOfItsPayments) {
  EXPECT_EQ(send_twice(books, [this](auto id, auto amount) { return payment(id, amount); }),
            "84/0");
  EXPECT_EQ(code_of(session().pay(payment("plain", 2))), Code::payment_conflict);
  EXPECT_EQ(code_of(session().void_hold(payment_id("hold"))), Code::hold_ended);
  EXPECT_EQ(code_of(books[2].book.lookup(payment_id("funds"))), Code::payment_missing)
      << "the bank's";
  EXPECT_TRUE(must(books.pay(payment_id("funds"), "bank", "{a}1", 100)).replayed);
}

TEST_F(SlotMove, MovesLongIdsOfPaymentsAndHolds) {
  const std::string paid(128, 'p');
  const std::string held(100, 'h');
  must(session().pay(payment(paid.c_str(), 1)));
  must(session().hold(hold(held.c_str(), 20), 1h));
  move_to(2);
  EXPECT_TRUE(must(session().pay(payment(paid.c_str(), 1))).replayed);
  EXPECT_EQ(must(books[2].book.holds(books.handle_of("{a}1"))).at(0).id.value.text(), held);
  EXPECT_EQ(books.funds_of("{a}1"), "79/20");
  EXPECT_EQ(books.find_problems(), "");
}

TEST_F(SlotMove, MutantThatLeavesIdsBehindPaysTwice) {
  base::probes.mutant = base::Mutant::ids_left_behind;
  EXPECT_EQ(send_twice(books, [this](auto id, auto amount) { return payment(id, amount); }),
            "83/0");
}

TEST_F(SlotMove, ReplaysARefundAndAllowsNoExcessRefund) {
  must(session().pay(payment("sale", 40)));
  const PaymentInfo sale = must(books[1].book.lookup(payment_id("sale")));
  const auto refund = [&](const char* id, std::optional<PaymentInfo> original = {}) {
    return session().refund({payment_id("sale"), 30, original}, Payment(payment_id(id)));
  };
  must(refund("back"));
  for (const uint32_t group : {2, 1}) {
    move_to(group);
    EXPECT_TRUE(must(refund("back")).replayed);
    EXPECT_EQ(code_of(refund("again")), Code::overrun);
    EXPECT_EQ(code_of(refund("again", sale)), Code::bad_argument);
  }
  EXPECT_EQ(books.funds_of("{a}1"), "90/0");
}

TEST_F(SlotMove, KeepsTwoPaymentsApartThatHadOneIdInTwoGroups) {
  move_to(2);
  books.open("{bank}2");
  must(session().pay(payment("same", 1)));
  must(books.pay(payment_id("same"), "bank", "{bank}2", 5));
  move_to(1);
  EXPECT_TRUE(must(session().pay(payment("same", 1))).replayed);
  EXPECT_TRUE(must(books.pay(payment_id("same"), "bank", "{bank}2", 5)).replayed);
  EXPECT_THAT(session().refund({payment_id("same")}, Payment(payment_id("back"))).error().detail,
              HasSubstr("several payers"));
  EXPECT_EQ(books.find_problems(), "");
}

TEST_F(SlotMove, MovesAnIdOfAnyAge) {
  const PaymentId old = uuid_v7(base::wall_clock_ms(), 1);
  must(session().pay(payment(old, 1)));
  step_time(int64_t{400} * 24 * 3'600'000);
  move_to(2);
  EXPECT_TRUE(must(session().pay(payment(old, 1))).replayed);
}

TEST_F(SlotMove, LetsNoDatedIdBePaidThatAFormerOwnerMayHaveLost) {
  // The conversion of a book without a journal leaves GONE at the date of the last lost ID.
  const int64_t lost_ms = base::wall_clock_ms() - 1000;
  sharding::PinnedSession& source = *books[1].pinned_session;
  const book::Unit bucket = source.core().tables.payments(0);
  const auto head =
      commit::read_cell<book::kGone + 1>(source.core().store, source.writer().executor(), bucket);
  commit::WriteSet set;
  set.describe(commit::Kind::move_horizon, base::wall_clock_ms());
  set.set(bucket, book::kGone, head.version, static_cast<uint64_t>(lost_ms),
          head.value[book::kGone]);
  ASSERT_EQ(source.writer().commit(set).outcome, commit::Outcome::committed);
  for (const uint32_t group : {2, 1}) {
    move_to(group);
    EXPECT_EQ(code_of(session().pay(payment(uuid_v7(lost_ms, 1), 1))), Code::payment_too_old);
    must(session().pay(payment(uuid_v7(lost_ms + 1, 1 + group), 1)));
  }
}

TEST_F(SlotMove, MovesHoldsAndLocksWithTheirRemainingTtl) {
  must(session().hold(hold("soon", 10), 10min)),
      must(session().hold(hold("never", 20), kHoldForever));
  must(session().change_leases([](LeaseStep& step) {
    step.grant("{a}soon", "one", 10min), step.grant("{a}never", "two", kNoEnd);
  }));
  step_time(6 * 60'000);
  for (const uint32_t group : {2, 1, 2}) move_to(group);
  EXPECT_EQ(books.funds_of("{a}1"), "70/30");
  EXPECT_EQ(code_of(books[1].book.hold(payment_id("never"))), Code::hold_missing);
  EXPECT_EQ(code_of(books[1].session.void_hold(payment_id("never"))), Code::hold_missing);
  EXPECT_EQ(
      code_of(books[1].session.change_leases([](LeaseStep& step) { (void)step.read("{a}soon"); })),
      Code::slot_moved);
  EXPECT_THAT(books[1].book.leases(), testing::IsEmpty());
  step_time(3 * 60'000);
  EXPECT_EQ(must(session().expire_holds()), 0u);
  EXPECT_GT(must(books[2].book.lease("{a}soon")).remaining, 0s);
  step_time(2 * 60'000);
  EXPECT_EQ(must(session().expire_holds()), 1u);
  EXPECT_LT(must(books[2].book.lease("{a}soon")).remaining, 0s);
  EXPECT_EQ(must(books[2].book.lease("{a}never")).value, "two");
  must(session().capture(payment_id("never"), payment("capture", 15)));
  EXPECT_EQ(books.funds_of("{a}1") + books.find_problems(), "85/0");
}

TEST_F(SlotMove, RollsBackIfAProcessTakesALeaseDuringTheCopy) {
  books.want("{a}", 2, 1);
  for (const uint32_t permits : {1u, kSharedLease}) {
    std::optional<Grant> grant;
    during(book::MovePhase::copying, [&] {
      if (!grant) grant = must(session().try_acquire("{a}job", {.ttl = 1h, .permits = permits}));
    });
    ASSERT_EQ(code_of(books.try_move()), Code::lease_held);
    EXPECT_EQ(books.group_of("{a}"), 1u);
    must(session().release(grant.value().lease));
  }
}

TEST_F(SlotMove, EndsTheTokensOfExpiredLeases) {
  const Grant grants[] = {must(session().try_acquire("{a}job", {.ttl = 1min})),
                          must(session().try_acquire("{a}readers", {.ttl = 1min, .permits = 2}))};
  step_time(2 * 60'000);
  move_to(2);
  for (const Grant& grant : grants)
    EXPECT_EQ(code_of(books[1].session.release(grant.lease)), Code::lease_missing);
}

TEST_F(SlotMove, OnlyTheTargetGrantsLeasesOfAMovedSlot) {
  Session& source = books[1].session;
  Code fenced = kDone;
  during(book::MovePhase::fenced, [&] { fenced = code_of(source.try_acquire("{a}job")); });
  move_to(2);
  EXPECT_EQ(fenced, Code::slot_moving);
  const std::string_view names[] = {"{bank}job", "{a}job"};
  EXPECT_EQ(code_of(source.try_acquire("{a}readers", {.permits = 2})), Code::slot_moved);
  EXPECT_EQ(code_of(source.wait_acquire("{a}job", {}, 1s)), Code::slot_moved);
  EXPECT_EQ(code_of(source.wait_acquire_all(names, {})), Code::slot_moved);
  EXPECT_THAT(books[1].book.leases(), testing::IsEmpty());
  must(session().try_acquire("{a}job"));
  for (const uint32_t group : {1, 2}) must(books[group].session.try_acquire(book::kMessageLease));
}

TEST_F(SlotMove, MovesHoldChangesMadeBeforeAndDuringTheCopy) {
  const PaymentId held = payment_id("h");
  const auto change = [&](const char* id, HoldChange to) {
    return session().submit(PaymentRequest::change_hold(held, Payment(payment_id(id)), to));
  };
  const auto part = [&](const char* id) {
    return session().submit(PaymentRequest::capture_part(held, payment(id, 10)));
  };
  must(session().hold(hold("h", 40), 10min));
  must(part("first"));
  const std::function<Result<Receipt>()> steps[] = {
      [&] { return change("up", {90}); }, [&] { return part("second"); },
      [&] { return change("down", {70}); }, [&] { return change("longer", {.ttl = 1h}); }};
  for (const auto& step : steps) {
    const uint32_t source = books.group_of("{a}");
    bool is_done = false;
    books.fate = [&](const sharding::Envelope&) {
      const auto copy = books[3 - source].pinned_session->core().accounts.find(account_id("{a}1"));
      const bool is_copied = copy && !must(books[3 - source].book.holds()).empty();
      if (is_copied && !std::exchange(is_done, true)) must(step());
      return Fate::arrives;
    };
    move_to(3 - source);
    ASSERT_TRUE(is_done);
  }
  books.fate = [](auto&) { return Fate::arrives; };
  for (const auto& step : steps) EXPECT_TRUE(must(step()).replayed);
  const HoldInfo moved = must(books.home_of("{a}").book.hold(held));
  EXPECT_EQ(std::tuple(moved.amount, moved.captured), std::tuple(70, 20));
  EXPECT_GT(moved.remaining, 50min);
  EXPECT_EQ(books.funds_of("{a}1") + books.find_problems(), "30/50");
}

TEST_F(SlotMove, MovingBackDoesNotReportACapturedHoldAsVoided) {
  must(session().hold(hold("h", 10), kHoldForever));
  move_to(2);
  must(session().capture(payment_id("h"), payment("capture", 10)));
  move_to(1);
  EXPECT_EQ(code_of(session().void_hold(payment_id("h"))), Code::hold_ended);
  EXPECT_EQ(must(books[1].book.hold(payment_id("h"))).state, HoldState::captured);
}

TEST_F(SlotMove, AcceptsPaymentsDuringTheCopyEvenIfTheRingWraps) {
  must(session().hold(hold("hold", 10), 1h));
  uint64_t paid = 0;
  during(book::MovePhase::copying, [&] {
    must(session().pay(payment(payment_id(++paid), 1)));
    must(session().void_hold(payment_id("hold")));
    for (int i = 0; i < 2000 && paid == 2; ++i)
      must(session().set_limits(books.handle_of("bank"), kNoLimits));
  });
  move_to(2);
  ASSERT_GE(paid, 3u);
  for (uint64_t n = 1; n <= paid; ++n)
    EXPECT_TRUE(must(session().pay(payment(payment_id(n), 1))).replayed);
  EXPECT_EQ(books.funds_of("{a}1") + books.find_problems(), std::to_string(100 - paid) + "/0");
}

TEST_F(SlotMove, AFencedSlotRefusesWritesAndBlocksNoOtherSlot) {
  books.open("{bank}2");
  std::vector<Code> answers;
  during(book::MovePhase::fenced, [&] {
    answers = {code_of(session().pay(payment("p", 1))),
               code_of(books[1].book.balance(books.handle_of("{a}1"))),
               code_of(books.pay(payment_id("q"), "bank", "{bank}2", 1))};
  });
  move_to(2);
  EXPECT_THAT(answers, testing::ElementsAre(Code::slot_moving, kDone, kDone));
  must(session().pay(payment("p", 1)));
}

TEST_F(SlotMove, RollsBackWhileOneOfItsPaymentsWaitsForAnotherGroup) {
  books.move("bob", 2, 1);
  books.open("bob");
  (void)books.send(payment_id("p"), "{a}1", "bob", 30);
  books.fence_max = 5ms;
  books.want("{a}", 2, 2);
  EXPECT_EQ(code_of(books.try_move()), Code::wait_timeout);
  EXPECT_EQ(books.group_of("{a}"), 1u);
  EXPECT_EQ(books.find_problems(), "");
  must(session().pay(payment("q", 1)));
  // One that ends behind the fence comes along.
  books.fence_max = 1min;
  during(book::MovePhase::copying, [&] { (void)books.send(payment_id("r"), "{a}1", "bob", 5); });
  std::jthread sender([&](const std::stop_token& stop) {
    GroupBooks own(files);
    while (!stop.stop_requested())
      if (own[1].pinned_session->slots().head().move.phase == book::MovePhase::fenced)
        (void)own.deliver();
  });
  must(books.try_move());
  EXPECT_TRUE(must(books.send(payment_id("r"), "{a}1", "bob", 5)).replayed);
  EXPECT_EQ(books.funds_of("{a}1") + " " + books.funds_of("bob"), "64/0 35/0");
}

TEST_F(SlotMove, RollsBackAndReportsWhyIfTheTargetIsFull) {
  books.move("bob", 2, 1);
  books.open("bob", kNoLimits);
  books.want("{a}", 2, 2);
  for (int n = 0; books[2].session.open_account(account_id("{bob}" + std::to_string(n)), {"EUR"});)
    ++n;
  books.open("{a}3");
  EXPECT_THAT(books.try_move().error().message(),
              HasSubstr("group 2: the table of accounts is full"));
  EXPECT_EQ(books.group_of("{a}"), 1u);
  EXPECT_EQ(books.funds_of("{a}1") + books.find_problems(), "100/0");
}

TEST_F(SlotMove, IsNotUndoneByAnOlderLayoutOrASecondHandOwnerUpdate) {
  books.move("{a}", 2, 5);
  books.move("{a}", 1, 4);
  const uint32_t slot = slot_of("a");
  must(sharding::learn_owners(*books[2].pinned_session, {{slot, slot, 1, 9}}));
  must(sharding::learn_owners(*books[1].pinned_session, {{slot, slot, 1, 9}}));
  EXPECT_EQ(books.group_of("{a}"), 2u);
  EXPECT_EQ(books.find_problems(), "");
}

TEST(Founding, WithABookInUseKeepsItsAnswersAndMovesSlotsAtOnce) {
  const GroupFiles files(2);
  GroupBooks books(files);
  books.open("bank", kNoLimits), books.open("alice");
  EXPECT_EQ(must(books[1].book.route(account_id("alice"))).group, 0u);
  must(books.pay(payment_id("before"), "bank", "alice", 100));
  books.found();
  EXPECT_TRUE(must(books.pay(payment_id("before"), "bank", "alice", 100)).replayed);
  books.want("alice", 2, 1);
  books.want("bank", 2, 1);
  must(books.try_move());
  EXPECT_EQ(books.group_of("alice"), 2u);
  EXPECT_TRUE(must(books.pay(payment_id("before"), "bank", "alice", 100)).replayed);
  EXPECT_EQ(books.funds_of("alice") + books.find_problems(), "100/0");
}

// Group 1 has one payment from before it joined and one from after. Both IDs count as spilled, as
// in a converted book.
class SpilledGroup : public testing::Test {
 public:
  static constexpr uint64_t kJournalId = 7;

  SpilledGroup() {
    books.open("bank", kNoLimits), books.open("alice");
    must(books.pay(payment_id("before"), "bank", "alice", 100));
    books.found();
    must(books.pay(payment_id("after"), "bank", "alice", 1));
  }
  const api::Core& core() { return books[1].pinned_session->core(); }
  log::LogWriter& writer() { return books[1].pinned_session->writer(); }
  void spill() {
    log::set_journal(core().store, {kJournalId, kTermMax});
    runs.emplace(core().store, core().mapping->path(), files.directories[0].path(), kJournalId);
    book::begin_spill(writer(), core().tables);
    log::publish_durable(core().store, log::last_position(core().store));
    must(runs->spill([] { return false; }));
    book::end_spill(writer(), core().tables, runs->state().published.covered);
    ASSERT_NE(book::read_spill_state(core().store, core().tables).spilled, 0u);
  }
  Result<bool> load(const sharding::RecordSource& records) {
    return sharding::SlotLoader(writer(), core().tables, sharding::SlotSet().set(), records)
        .load(contents);
  }

  const GroupFiles files{2};
  GroupBooks books{files};
  std::optional<spill::IdStore> runs;
  sharding::SlotContents contents;
};

TEST_F(SpilledGroup, GivesEachIdOnDiskToItsPayersSlot) {
  spill();
  must(load(sharding::records_in_ring(core().store)));
  ASSERT_EQ(contents.ids.size(), 2u);
  for (const sharding::MovedId& id : contents.ids)
    EXPECT_EQ(book::slot_in_content(id.answer.content), slot_of(account_id("bank")));
  EXPECT_EQ(contents.date_floor_ms, 0);
}

TEST_F(SpilledGroup, KeepsItsSlotsOnlyIfTheRecordOfAnIdFromBeforeTheJoinIsMissing) {
  const uint64_t paid_lsn = must(books[1].book.lookup(payment_id("before"))).position.lsn();
  spill();
  const auto records_from = [&](uint64_t first_lsn) -> sharding::RecordSource {
    return [this, first_lsn](sharding::RecordRange range,
                             const sharding::RecordSink& sink) -> Result<void> {
      if (range.first.lsn() < first_lsn) return Code::past_missing;
      return sharding::records_in_ring(core().store)(range, sink);
    };
  };
  EXPECT_EQ(sharding::weigh_slots(core(), records_from(paid_lsn)).room.obstacle, "");
  must(load(records_from(paid_lsn)));
  EXPECT_THAT(sharding::weigh_slots(core(), records_from(paid_lsn + 1)).room.obstacle,
              HasSubstr("lacks their records"));
  EXPECT_EQ(code_of(load(records_from(paid_lsn + 1))), Code::past_missing);
}

TEST(Founding, OnlyTheFirstBookMayHaveAccountsAndNoneJoinsTwice) {
  const GroupFiles files(2);
  GroupBooks books(files);
  must(books[2].session.open_ledger("EUR", 2));
  must(books[2].session.open_account(account_id("alice"), {"EUR"}));
  EXPECT_THAT(books.ask(kTestCluster, 2, sharding::Join{}, {}).error().detail,
              HasSubstr("the book has accounts"));
  must(books.ask(kTestCluster, 1, sharding::Join{}, {}));
  EXPECT_THAT(books.ask(kTestCluster + 1, 1, sharding::Join{}, {}).error().detail,
              HasSubstr("another sharded deployment"));
  const std::string as_second = sharding::encode({kTestCluster, 2, sharding::Credits{}});
  EXPECT_THAT(sharding::decode_answer(books.answer(1, as_second)).error().detail,
              HasSubstr("joined as group 1"));
}

}  // namespace
}  // namespace casbook::groups_moves_test
