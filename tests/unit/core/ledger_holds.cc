// Holds and frozen accounts, by the public API.
#include <gmock/gmock.h>

#include "book/accounts/hold_table.h"
#include "log/durable.h"
#include "support/id_table.h"
#include "support/lanes.h"
#include "support/ledger_day.h"
#include "unit/support/interruption.h"

namespace casbook::ledger_holds_test {
namespace {

using namespace test_support;
using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Pair;

constexpr int64_t kHourMs = 3'600'000;

class Holds : public testing::Test, protected SmallBook {
 protected:
  void TearDown() override { EXPECT_THAT(book.check().problems, testing::IsEmpty()); }

  Result<Receipt> place(std::string_view id, Amount amount, std::chrono::milliseconds ttl = 1h) {
    return session.hold(hold_on(id, card_, amount), ttl);
  }
  Result<Receipt> capture(std::string_view hold, std::string_view id, Amount amount) {
    return session.capture(payment_id(hold), transfer(id, card_, shop_, amount));
  }
  std::pair<Amount, Amount> on_card() const {
    const Balance balance = must(book.balance(card_));
    return {balance.available, balance.held};
  }
  // A payment ticks even if it is refused.
  void tick() {
    step_time(book::kTickMs + 1);
    const Account nobody{UINT32_MAX - 1, 0}, no_other{UINT32_MAX - 2, 0};
    (void)session.pay(Payment(fresh_id()).debit(nobody, 1).credit(no_other, 1));
  }
  HoldState state_of(std::string_view id) const { return must(book.hold(payment_id(id))).state; }
  std::string listed(std::optional<Account> account) const {
    std::string ids;
    for (const HoldInfo& hold : must(book.holds(account))) ids += hold.id.value.text();
    return ids;
  }

  const Account card_ = open_with("card", 100), shop_ = open("shop");
};

TEST_F(Holds, KeepMoneyBackAndArePartlyCapturedToSeveralPayees) {
  const Account fees = open("fees");
  const Receipt placed = must(session.hold(hold_on("h", card_, 80).code(7), 1h));
  EXPECT_EQ(placed.available[0], 20);
  EXPECT_THAT(on_card(), Pair(20, 80));
  EXPECT_EQ(code_of(session.pay(transfer("p", card_, shop_, 21))), Code::insufficient_available);
  EXPECT_EQ(must(book.audit()).holds, 1u);
  const Receipt captured = must(
      session.capture(payment_id("h"),
                      Payment(payment_id("c")).debit(card_, 62).credit(shop_, 60).credit(fees, 2)));
  EXPECT_THAT(captured.available, ElementsAre(38, 60, 2, 0, 0, 0, 0, 0));
  EXPECT_THAT(on_card(), Pair(38, 0));
  const HoldInfo hold = must(book.hold(payment_id("h")));
  EXPECT_EQ(std::tuple(hold.state, hold.account, hold.amount, hold.captured, hold.code, hold.placed,
                       hold.ended),
            std::tuple(HoldState::captured, card_, 80, 62, 7u, placed.position, captured.position));
  EXPECT_EQ(must(book.lookup(payment_id("c"))).related, payment_id("h"));
}

TEST_F(Holds, AreCheckedLikePayments) {
  EXPECT_TRUE(place("big", 101).error().recorded);
  fund(card_, 50);
  const Error again = place("big", 101).error();
  EXPECT_EQ(std::tuple(again.code, again.replayed, again.account),
            std::tuple(Code::insufficient_available, true, card_));
  EXPECT_EQ(code_of(book.hold(payment_id("big"))), Code::hold_missing);
  Session other = must(book.open_session());
  const Lease lease = must(other.try_acquire("desk", {.ttl = 1h})).lease;
  must(session.hold(hold_on("h", card_, 1).guard(lease), 1h));
  const Interruption lost(base::FaultPoint::payment_planned, [&] { must(other.release(lease)); });
  EXPECT_EQ(code_of(session.hold(hold_on("i", card_, 1).guard(lease), 1h)), Code::lease_missing);
  EXPECT_THAT(on_card(), Pair(149, 1));
}

TEST_F(Holds, NameWhatIsWrong) {
  EXPECT_THAT(place("h", -1).error().detail, HasSubstr("amount"));
  EXPECT_THAT(place("h", 1, 0ms).error().detail, HasSubstr("ttl"));
  EXPECT_THAT(place("h", 1, kHoldForever - 1ms).error().detail, HasSubstr("ttl"));
  EXPECT_THAT(session.hold(transfer("h", card_, shop_, 1), 1h).error().detail,
              HasSubstr("one debit"));
  EXPECT_EQ(code_of(session.hold(hold_on("h", {999, 0}, 1), 1h)), Code::account_missing);
  EXPECT_EQ(code_of(session.hold(hold_on("h", card_, 1), 1h, {Level::durable})),
            Code::level_unavailable);
  EXPECT_EQ(code_of(capture("h", "c", 1)), Code::hold_missing);
  EXPECT_EQ(code_of(session.void_hold(payment_id("h"))), Code::hold_missing);
  must(place("h", 50));
  EXPECT_EQ(place("h", 51).error().detail, "differs in: amount of the first posting");
  EXPECT_EQ(place("h", 50, 2h).error().detail, "differs in: ttl");
  EXPECT_EQ(session.pay(transfer("h", card_, shop_, 50)).error().detail,
            "differs in: kind: it was a hold");
  EXPECT_EQ(code_of(capture("h", "c", 51)), Code::hold_exceeded);
  EXPECT_THAT(capture("h", "h", 1).error().detail, HasSubstr("ID of its own"));
  EXPECT_THAT(session.capture(payment_id("h"), transfer("c", world, shop_, 1)).error().detail,
              HasSubstr("account of the hold"));
  must(session.set_limits(shop_, {.max_available = 9}));
  EXPECT_EQ(code_of(capture("h", "c", 10)), Code::ceiling_exceeded);
  EXPECT_THAT(on_card(), Pair(50, 50));
}

TEST_F(Holds, EndOnce) {
  must(place("a", 10)), must(place("b", 20));
  const Position captured = must(capture("a", "c", 10)).position;
  EXPECT_EQ(must(capture("a", "c", 10)).position, captured);
  EXPECT_EQ(capture("b", "c", 10).error().detail, "differs in: hold");
  EXPECT_EQ(capture("a", "d", 10).error().detail, "captured");
  EXPECT_EQ(code_of(session.void_hold(payment_id("a"))), Code::hold_ended);
  const Position voided = must(session.void_hold(payment_id("b"))).ended;
  EXPECT_EQ(must(session.void_hold(payment_id("b"))).ended, voided);
  EXPECT_EQ(capture("b", "e", 1).error().detail, "voided");
  EXPECT_TRUE(must(place("b", 20)).replayed);
  EXPECT_THAT(on_card(), Pair(90, 0));
}

TEST_F(Holds, AreFoundUnderAnyFormOfTheirIds) {
  const char* const id = "6F9619FF-8B86-4011-B42D-00C04FC964FF";
  const char* const same = "6f9619ff8b864011b42d00c04fc964ff";
  const Position placed = must(place(id, 70, kHoldForever)).position;
  EXPECT_EQ(must(place(same, 70, kHoldForever)).position, placed);
  must(capture(same, "c", 70));
  EXPECT_EQ(code_of(capture(id, "d", 70)), Code::hold_ended);
  EXPECT_THAT(on_card(), Pair(30, 0));
}

TEST_F(Holds, ThatAreDueExpireWhenADebitNeedsTheirMoney) {
  must(place("kept", 10, 3h));
  for (const char* id : {"a", "b", "c"}) must(place(id, 30));
  step_wall_clock(48 * kHourMs);  // no time passes by that
  EXPECT_EQ(code_of(session.pay(transfer("early", card_, shop_, 1))), Code::insufficient_available);
  step_time(2 * kHourMs);
  EXPECT_LT(must(book.hold(payment_id("a"))).remaining.value(), 0ms);
  must(session.pay(transfer("p", card_, shop_, 50)));
  must(place("d", 40));
  EXPECT_EQ(code_of(place("e", 1)), Code::insufficient_available);
  EXPECT_EQ(state_of("c"), HoldState::expired);
  EXPECT_THAT(on_card(), Pair(0, 50));
}

TEST_F(Holds, ThatAreDueAreNotCaptured) {
  for (const char* id : {"a", "b", "c", "d"}) must(place(id, 10));
  must(place("e", 10, kHoldForever));
  step_time(2 * kHourMs);
  EXPECT_EQ(capture("a", "late", 10).error().detail, "expired");
  EXPECT_EQ(must(session.void_hold(payment_id("b"))).state, HoldState::expired);
  EXPECT_EQ(must(session.expire_holds()), 2u);
  EXPECT_THAT(on_card(), Pair(90, 10));
}

// A daemon is played by hand: nothing is durable until the test says so.
TEST_F(Holds, AreShownAsDueOnlyAfterADurableTick) {
  must(place("a", 10));
  const IdTable below(*this);
  log::set_journal(below.store, {1, 1});
  const auto remaining = [&] { return must(book.hold(payment_id("a"))).remaining.value(); };
  tick();
  log::publish_durable(below.store, book.position());
  step_time(2 * kHourMs);
  EXPECT_EQ(remaining(), 1ms);
  tick();
  EXPECT_EQ(must(book.holds()).at(0).remaining, 1ms) << "the tick is only in memory";
  log::publish_durable(below.store, book.position());
  EXPECT_LT(remaining(), 0ms);
  tick();
  EXPECT_LT(remaining(), 0ms) << "a newer tick that is not durable yet takes nothing back";
  log::set_journal(below.store, {});
}

class HoldsNear63Bits : public Holds {
 protected:
  static constexpr Amount kRoom = INT64_MAX - 100;  // beside what the card has

  const Account source_ = open("source", kNoLimits);
};

TEST_F(HoldsNear63Bits, HeldMoneyCountsTowardsOverflowOnEveryPath) {
  must(session.pay(transfer("sale", card_, source_, 1)));
  must(session.pay(transfer("fill", source_, card_, kRoom)));
  fund(card_, 1);
  must(place("h", 60));
  must(session.hold(hold_on("other", world, 5), 1h));
  for (const uint32_t slow : {0, 2}) {
    begin_slow({});
    if (slow != 0) begin_slow({slow});
    const Payment one = transfer("one", world, card_, 1);
    const Payment list[] = {one, transfer("two", card_, world, 1)};
    EXPECT_EQ(code_of(session.pay(one)), Code::amount_overflow);
    EXPECT_EQ(code_of(session.pay(Payment(one).reference("r"))), Code::amount_overflow);
    EXPECT_EQ(code_of(session.pay_linked(list)), Code::amount_overflow);
    EXPECT_EQ(code_of(session.capture(payment_id("other"), one)), Code::amount_overflow);
    EXPECT_EQ(code_of(session.refund({payment_id("sale")}, Payment(one.id()))),
              Code::amount_overflow);
  }
  must(session.void_hold(payment_id("h")));
  EXPECT_THAT(on_card(), Pair(INT64_MAX, 0));
}

// The credit is planned for any version of the account. Before it commits, another session fills
// the account and holds that money, so that `available` looks as it did.
TEST_F(HoldsNear63Bits, AConcurrentHoldCountsTowardsACreditsOverflow) {
  Session other = must(book.open_session());
  begin_slow({2});
  for (const bool is_list : {false, true}) {
    const std::string n = is_list ? "2" : "1";
    Interruption rival(base::FaultPoint::payment_planned, [&] {
      must(other.pay(transfer("fill" + n, source_, card_, kRoom)));
      must(other.hold(hold_on("h" + n, card_, kRoom), 1h));
    });
    const Payment credit[] = {transfer("credit", world, card_, 1)};
    EXPECT_EQ(is_list ? code_of(session.pay_linked(credit)) : code_of(session.pay(credit[0])),
              Code::amount_overflow);
    must(session.void_hold(payment_id("h" + n)));
    must(session.pay(transfer("back" + n, card_, source_, kRoom)));
  }
}

TEST(HoldsOfRelease02, ThatWouldOverflowOnReleaseAreReportedAndBlockNoOthers) {
  SmallBook small;
  const Account card = small.open_with("card", 100), shop = small.open_with("shop", 100);
  must(small.session.hold(hold_on("stuck", card, 60), 1h));
  for (const char* id : {"a", "b", "c", "d", "e"})
    must(small.session.hold(hold_on(id, shop, 1), 1h));
  const IdTable below(small);
  below.store.cell(below.tables.account(card.index))
      .word(book::kAvailable)
      .lo.store_relaxed(INT64_MAX - 10);
  step_time(2 * kHourMs);
  EXPECT_THAT(small.session.expire_holds().error().detail, HasSubstr("at least 50 minor units"));
  EXPECT_EQ(small.available(shop), 100);
  EXPECT_EQ(code_of(small.session.void_hold(payment_id("stuck"))), Code::amount_overflow);
  must(small.session.pay(transfer("out", card, shop, 50)));
  must(small.session.void_hold(payment_id("stuck")));
  EXPECT_EQ(small.available(card), INT64_MAX);
}

TEST_F(Holds, AreListedOldestFirstAndAppearInHistory) {
  must(place("a", 10)), must(session.hold(hold_on("w", world, 5), 1h));
  must(place("b", 20)), must(place("c", 30));
  EXPECT_EQ(listed(card_), "abc");
  must(capture("b", "p", 15));
  EXPECT_EQ(listed({}), "awc");
  must(session.void_hold(payment_id("a")));
  EXPECT_EQ(listed(card_), "c");
  EXPECT_EQ(std::pair(book.status().holds_open, book.status().holds_used),
            (std::pair<uint64_t, uint64_t>(2, 4)));
  std::vector<std::string> lines;
  for (const HistoryLine& line : must(book.history(card_)))
    lines.push_back(std::string(payment_kind_name(line.payment.kind)) + " " +
                    std::to_string(line.change) + " " + std::to_string(line.held_change));
  EXPECT_THAT(lines, ElementsAre("payment 100 0", "hold -10 10", "hold -20 20", "hold -30 30",
                                 "capture 5 -20", "hold_void 10 -10"));
}

TEST_F(Holds, FillTheirTableAndStayThereWithoutADaemon) {
  const auto fill = [&] {
    uint64_t count = 0;
    Code code{};
    while ((code = code_of(session.hold(Payment(fresh_id()).debit(world, 1), 1h))) == kDone)
      ++count;
    EXPECT_EQ(code, Code::book_full);
    return count;
  };
  must(place("open", 10, kHoldForever));
  const uint64_t count = fill();
  EXPECT_GE(count + 1, book.status().holds_max);
  step_time(2 * kHourMs);
  EXPECT_EQ(must(session.expire_holds()), count);
  EXPECT_EQ(book.status().holds_used, count + 1);
  step_time(1000 * kHourMs);
  tick();
  EXPECT_EQ(book.status().holds_used, count + 1);
  EXPECT_EQ(state_of("open"), HoldState::open);
}

TEST_F(Holds, ThatAreDamagedAreFoundByAuditAndCheck) {
  must(place("h", 10));
  for (int i = 0; i < 2000; ++i)
    must(session.set_limits(shop_, kNoLimits));  // its record leaves the ring
  const IdTable below(*this);
  const uint32_t index = book::HoldTable(below.store, below.tables)
                             .find(book::HoldKey::of_hold(payment_id("h")))
                             .index;
  for (const auto& [word, problem] : {std::pair{book::kHoldAmount, "sum of its open holds"},
                                      {book::kHoldLinks, "list of holds"}}) {
    base::AtomicU64& value = below.store.cell(below.tables.hold(index)).word(word).lo;
    value.store_relaxed(value.load_relaxed() ^ 1);
    EXPECT_THAT(book.check().problems, ElementsAre(HasSubstr(problem)));
    value.store_relaxed(value.load_relaxed() ^ 1);
  }
}

using Freezing = Holds;

TEST_F(Freezing, RefusesTheSidesThatAreFrozenInEachLane) {
  for (const uint32_t slow : {0, 2}) {
    if (slow != 0) begin_slow({slow});
    for (const Frozen frozen : {Frozen::debits, Frozen::credits, Frozen::both, Frozen::no}) {
      must(session.change_account(card_, {.frozen = frozen}));
      must(session.set_limits(card_, kNoLimits));
      EXPECT_EQ(must(book.account_info(card_)).frozen, frozen);
      const auto unless = [&](Frozen other) {
        return frozen == Frozen::no || frozen == other ? kDone : Code::account_frozen;
      };
      EXPECT_EQ(code_of(session.pay(Payment(fresh_id()).debit(card_, 1).credit(world, 1))),
                unless(Frozen::credits));
      EXPECT_EQ(code_of(session.pay(Payment(fresh_id()).debit(world, 1).credit(card_, 1))),
                unless(Frozen::debits));
      EXPECT_EQ(code_of(session.pay(Payment(fresh_id()).debit(card_, 1).credit(card_, 1))),
                unless(Frozen::no));
      EXPECT_EQ(code_of(session.hold(Payment(fresh_id()).debit(card_, 1), 1h)),
                unless(Frozen::credits));
    }
  }
}

TEST_F(Freezing, StillAllowsCapturingAndVoidingOpenHolds) {
  must(place("a", 10)), must(place("b", 20));
  must(session.change_account(card_, {AccountLimits{.max_available = 1}, 42, Frozen::both}));
  const Payment through = transfer("t", card_, shop_, 1005).debit(world, 1000).credit(card_, 1000);
  EXPECT_EQ(code_of(session.capture(payment_id("a"), through)), Code::bad_argument);
  must(capture("a", "c", 5));
  must(session.void_hold(payment_id("b")));
  EXPECT_THAT(on_card(), Pair(95, 0));
  EXPECT_EQ(must(book.account_info(must(book.find_account(account_id("card"))))).code, 42u);
}

TEST_F(Freezing, SucceedsAgainstAStreamOfConcurrentDebits) {
  Session thief = must(book.open_session());
  static std::function<void()> steal;
  bool is_stealing = false;
  steal = [&] {
    if (std::exchange(is_stealing, true)) return;
    (void)thief.pay(Payment(fresh_id()).debit(card_, 1).credit(shop_, 1));
    is_stealing = false;
  };
  base::probes.fault = [](base::FaultPoint point) {
    if (point == base::FaultPoint::commit_after_publish) steal();
  };
  must(session.change_account(card_, {.frozen = Frozen::debits}));
  base::probes.fault = nullptr;
  EXPECT_EQ(available(card_), 96);
}

}  // namespace
}  // namespace casbook::ledger_holds_test
