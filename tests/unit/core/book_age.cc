// Tests that payment IDs are retained by elapsed time, regardless of the wall clock.
#include "book/ids/age.h"

#include <vector>

#include <gtest/gtest.h>

#include "api/book_impl.h"
#include "book/accounts/hold_table.h"
#include "support/id_table.h"
#include "support/schedule.h"
#include "unit/support/aging.h"
#include "unit/support/older_payer.h"

namespace casbook::book_age_test {
namespace {

using namespace test_support;

constexpr int64_t kSecond = 1000, kHour = 3600 * kSecond;
constexpr int64_t kTo1970 = -50ll * 365 * 24 * kHour, kTo2099 = 73ll * 365 * 24 * kHour;

CreateOptions options(std::chrono::milliseconds window, uint64_t payments = 200) {
  CreateOptions options = small_options();
  options.payments = payments;
  options.window = window;
  options.records = 4096;
  return options;
}

class BookAge : public testing::Test {
 protected:
  explicit BookAge(std::chrono::milliseconds window = std::chrono::hours(24))
      : small_(options(window)) {}

  Payment payment(const PaymentId& id) const {
    return Payment(id).debit(small_.world, 1).credit(to_, 1);
  }
  std::vector<PaymentId> pay(int count) {
    std::vector<PaymentId> paid;
    for (int i = 0; i < count; ++i) {
      const PaymentId id =
          i % 2 == 0 ? small_.fresh_id() : uuid_v7(base::wall_clock_ms(), ++dated_);
      if (small_.session.pay(payment(id))) paid.push_back(id);
    }
    return paid;
  }
  int paid_again(const std::vector<PaymentId>& ids) {
    int again = 0;
    for (const PaymentId& id : ids) {
      const auto answer = small_.session.pay(payment(id));
      again += answer && !answer->replayed;
    }
    return again;
  }

  SmallBook small_;
  Account to_ = small_.open("to");
  uint64_t dated_ = 0;
};

struct Moved {
  const char* name;
  int64_t ms;
};
class BookAgeWithAWrongClock : public BookAge, public testing::WithParamInterface<Moved> {};

// As it happens when a host synchronises with a wrong server for some seconds, while all goes on.
TEST_P(BookAgeWithAWrongClock, ABriefClockErrorPaysNothingTwice) {
  const auto paid = pay(300);  // more than the table was made for
  step_time(70 * kSecond);
  step_wall_clock(GetParam().ms);
  const auto meanwhile = pay(300);
  EXPECT_EQ(paid_again(paid), 0);
  step_time(70 * kSecond);
  EXPECT_EQ(paid_again(paid), 0);
  step_wall_clock(-GetParam().ms);
  EXPECT_EQ(paid_again(paid), 0);
  EXPECT_EQ(paid_again(meanwhile), 0);
  // And ids with a date go on being paid, when the table has room again.
  pass_window(small_.book, small_.session);
  EXPECT_EQ(pay(100).size(), 100u);
  EXPECT_TRUE(small_.audit_is_ok());
}

// A host whose clock was never set, or is far ahead: it serves, and says so when the clock is
// right.
TEST_P(BookAgeWithAWrongClock, AClockWrongFromTheStartIsReportedAndStopsNoPayment) {
  const int64_t today = base::wall_clock_ms();
  step_wall_clock(GetParam().ms);
  const auto paid = pay(50);
  EXPECT_EQ(paid.size(), 50u);
  if (GetParam().ms != -kHour) {
    EXPECT_EQ(code_of(small_.session.pay(payment(uuid_v7(today, 1'000'000)))), kDone);
  }
  step_time(70 * kSecond);
  step_wall_clock(-GetParam().ms);
  EXPECT_EQ(paid_again(paid), 0);
  EXPECT_NEAR(static_cast<double>(small_.book.status().clock_ahead.count()),
              static_cast<double>(-GetParam().ms), 1000);
  // Told for an hour, the new date is believed.
  for (int i = 0; i < 130; ++i) {
    step_time(61 * kSecond);
    ASSERT_EQ(pay(1).size(), 1u);
  }
  EXPECT_LT(std::abs(small_.book.status().clock_ahead.count()), kSecond);
  EXPECT_LT(std::abs(small_.book.activity().clock_ahead.count()), kSecond);
  EXPECT_EQ(paid_again(paid), 0);
}

// For days, through several windows: ids leave by age, and when the clock is right again ids with a
// date are taken once more, though others with a date of the wrong time went before.
TEST_P(BookAgeWithAWrongClock, AClockWrongForDaysKeepsTheBookInService) {
  const auto live_for_two_hours = [&] {
    for (int i = 0; i < 120; ++i) {
      step_time(61 * kSecond);
      (void)pay(1);
    }
  };
  step_wall_clock(GetParam().ms);
  for (int day = 0; day < 3; ++day) {
    live_for_two_hours();
    (void)pay(1000);
    pass_window(small_.book, small_.session);
    EXPECT_GE(pay(100).size(), 99u) << "day " << day;
  }
  step_wall_clock(-GetParam().ms);
  for (int day = 0; day < 2; ++day) {
    live_for_two_hours();
    pass_window(small_.book, small_.session);
  }
  EXPECT_GE(pay(100).size(), 99u);
  EXPECT_TRUE(small_.audit_is_ok());
}

INSTANTIATE_TEST_SUITE_P(Of, BookAgeWithAWrongClock,
                         testing::Values(Moved{"ADayAndAnHourAhead", 25 * kHour},
                                         Moved{"AnHourBack", -kHour}, Moved{"Year1970", kTo1970},
                                         Moved{"Year2099", kTo2099}),
                         [](const auto& given) { return std::string(given.param.name); });

// An older library evicts by a date, which a wrong clock moved ahead; then it refuses each dated id
// until that day. Here the date judges nothing: the first payment puts the book right.
TEST_F(BookAge, AHorizonAdvancedByAnOlderLibraryRefusesNoPayment) {
  OlderPayer(small_).move_horizon(base::wall_clock_ms() + kTo2099);
  EXPECT_EQ(pay(20).size(), 20u);
}

// Release 0.1 evicts only where it needs room, so its books are full of ids that have expired.
TEST(BookAgeOfAnOlderBook, EvictsIdsThatHadAlreadyExpired) {
  const Restored restored;
  step_wall_clock(-72 * kHour);
  SmallBook small(options(std::chrono::hours(24), 1));  // 96 entries
  const Account to = small.open("to");
  const auto payment = [&](const PaymentId& id) {
    return Payment(id).debit(small.world, 1).credit(to, 1);
  };
  OlderPayer older(small);
  for (int i = 0; i < 60; ++i) {
    const std::string id = std::to_string(i);
    ASSERT_FALSE(older.knows_or_pays(id, payment(payment_id(id))));
  }
  step_wall_clock(72 * kHour);
  // One that stands in its home: what goes past a full bucket this older payer does not note there.
  const IdTable below(small);
  std::string young = "young";
  const auto has_room = [&] {
    const uint64_t summary = below.word(below.bucket(payment_id(young), 0), book::kSummary);
    return summary >> 32 == 0;  // the last of three
  };
  for (int n = 0; !has_room(); ++n) young = "young " + std::to_string(n);
  ASSERT_FALSE(older.knows_or_pays(young, payment(payment_id(young))));
  older.move_horizon(base::wall_clock_ms() - 24 * kHour);
  int paid = 0;
  for (int i = 0; i < 70; ++i)
    paid += code_of(small.session.pay(payment(small.fresh_id()))) == kDone;
  EXPECT_GE(paid, 69);
  EXPECT_TRUE(must(small.session.pay(payment(payment_id(young)))).replayed);
}

class BookAgeOfTenSeconds : public BookAge {
 protected:
  BookAgeOfTenSeconds() : BookAge(std::chrono::seconds(10)) {}
  bool is_remembered(const PaymentId& id) const { return code_of(small_.book.lookup(id)) == kDone; }
};

// The window at least, and a fifth of it more at most, while payments go on.
TEST_F(BookAgeOfTenSeconds, AnIdIsKeptForTheWindowAndLittleLonger) {
  constexpr int64_t kStep = 50;
  for (int round = 0; round < 5; ++round) {
    pass_window(small_.book, small_.session);
    const PaymentId id = small_.fresh_id();
    const int64_t paid_ns = base::boot_clock_ns();
    must(small_.session.pay(payment(id)));
    int64_t kept = 0;
    for (; kept < 13 * kSecond && is_remembered(id); kept += kStep) {
      step_time(kStep);
      for (int i = 0; i < 300; ++i) (void)small_.session.pay(payment(small_.fresh_id()));
    }
    // The time that these payments really take counts too, and is long on a busy machine.
    EXPECT_GT((base::boot_clock_ns() - paid_ns) / base::kNsPerMs, 10 * kSecond);
    EXPECT_LT(kept, 12 * kSecond + 500);
  }
}

// A batch a day: what the last one left is evicted when the next one comes.
TEST_F(BookAgeOfTenSeconds, AfterAPauseThePreviousBatchIsEvictable) {
  for (int day = 0; day < 5; ++day) {
    int refused = 0;
    for (int i = 0; i < 200; ++i) {
      step_time(10);
      refused += !small_.session.pay(payment(small_.fresh_id()));
    }
    EXPECT_EQ(refused, 0) << "day " << day;
    step_time(10 * kSecond + 400);
  }
}

// A session has read the age for its tick and sleeps; so does a payer that has its plan. The
// payer wakes first. What it paid just then is not taken for as old as the tick.
bool keeps_what_was_paid_meanwhile(base::Mutant mutant) {
  SmallBook small(options(std::chrono::seconds(10), 1));
  const Account to = small.open("to");
  const auto core = must(api::open_core(small.directory.path(), "book", arena::Access::read_write));
  Book book = BookAccess::wrap(core);
  Session ticking = must(book.open_session());
  const auto pay = [&](Session& session, const PaymentId& id) {
    return session.pay(Payment(id).debit(small.world, 1).credit(to, 1));
  };
  must(pay(small.session, small.fresh_id()));
  const PaymentId id = small.fresh_id();
  {
    test::Schedule schedule;
    base::probes.mutant = mutant;
    auto& payer = schedule.spawn(1, [&] { must(pay(small.session, id)); });
    auto& ticker = schedule.spawn(2, [&] { (void)pay(ticking, small.fresh_id()); });
    EXPECT_TRUE(schedule.run_to_fault(payer, base::FaultPoint::payment_planned));
    step_time(tick_ms(small.book));
    const void* const seen = &core->store.control().tick_seen.hi;
    EXPECT_TRUE(schedule.run_to(ticker, [&](const test::Site& at) { return at.address == seen; }));
    schedule.step(ticker);
    step_time(11 * kSecond);
    EXPECT_TRUE(schedule.finish(payer));
    EXPECT_TRUE(schedule.finish(ticker));
    EXPECT_EQ(schedule.failure(), "");
  }
  for (int i = 0; i < 300; ++i) (void)pay(small.session, small.fresh_id());
  return code_of(small.book.lookup(id)) == kDone;
}

TEST(BookAgeTick, DoesNotAgeIdsPaidWhileItWasPaused) {
  EXPECT_TRUE(keeps_what_was_paid_meanwhile(base::Mutant::none));
  EXPECT_FALSE(keeps_what_was_paid_meanwhile(base::Mutant::age_before_commit));
  Restored::restore();
}

// A term begins: the time without a host counts where the clock was kept before and after.
class BookAgeResumed : public BookAge {
 protected:
  // What the daemon does, below the book's sessions.
  void tick(bool is_synchronised) { change(&book::Age::tick, is_synchronised); }
  void resume(bool is_synchronised) { change(&book::Age::resume, is_synchronised); }
  // A host that was off: its boot clock has begun anew, and the wall clock went on.
  void be_off(int64_t ms) {
    step_wall_clock(ms);
    step_boot_clock(-(base::boot_clock_ns() / base::kNsPerMs) + kSecond);
  }
  bool is_evicted_by_others(const PaymentId& id) {
    pay(1000);
    return code_of(small_.book.lookup(id)) != kDone;
  }

 private:
  void change(void (book::Age::*what)(log::LogWriter&, book::HostClock), bool is_synchronised) {
    const IdTable below(small_);
    log::LogWriter writer(below.store, 7);  // a slot that no session has
    book::Age age(below.store, below.tables);
    (age.*what)(writer, {base::wall_clock_ms(), is_synchronised});
  }
};

TEST_F(BookAgeResumed, DowntimeCountsOnlyIfTheClockWasSynchronised) {
  for (const bool before : {true, false})
    for (const bool after : {true, false}) {
      SCOPED_TRACE((before ? "kept before, " : "not before, ") +
                   std::string(after ? "and after" : ""));
      const PaymentId id = small_.fresh_id();
      must(small_.session.pay(payment(id)));
      step_time(61 * kSecond);
      tick(before);
      step_time(61 * kSecond);
      tick(before);
      be_off(25 * kHour);
      resume(after);
      step_time(61 * kSecond);
      EXPECT_EQ(is_evicted_by_others(id), before && after);
      EXPECT_LT(std::abs(small_.book.status().clock_ahead.count()), kSecond);
      pass_window(small_.book, small_.session);
    }
}

// A machine was paused for a day, which its boot clock does not count, and its wall clock was
// stepped. What was paid since is young, though the next start finds both clocks synchronised.
TEST_F(BookAgeResumed, AClockStepDoesNotCountAsDowntime) {
  (void)pay(1);
  step_time(61 * kSecond);
  tick(true);
  step_wall_clock(25 * kHour);
  step_time(61 * kSecond);
  const PaymentId id = small_.fresh_id();
  must(small_.session.pay(payment(id)));  // and ticks
  be_off(kSecond);
  resume(true);
  step_time(61 * kSecond);
  EXPECT_FALSE(is_evicted_by_others(id));
}

// A book on a disk that another host has mounted, which has been up for a month.
TEST_F(BookAgeResumed, AnotherHostsBootClockDoesNotAgeIds) {
  const PaymentId id = small_.fresh_id();
  must(small_.session.pay(payment(id)));
  step_time(61 * kSecond);
  (void)pay(1);
  const IdTable below(small_);
  base::AtomicU64& seen = below.store.control().tick_seen.hi;
  seen.store_relaxed(seen.load_relaxed() ^ 1);
  step_boot_clock(30 * 24 * kHour);
  step_wall_clock(61 * kSecond);
  EXPECT_FALSE(is_evicted_by_others(id));
}

// A book that is rebuilt has lost when its last tick was seen, but the host's boot clock went on.
TEST_F(BookAgeResumed, WithinOneBootDowntimeIsMeasuredByTheBootClock) {
  const IdTable below(small_);
  const book::Age age(below.store, below.tables);
  ASSERT_EQ(pay(1).size(), 1u);
  const auto counted_by_restart = [&](int64_t wall_ms) {
    const int64_t before = age.now_ms();
    step_boot_clock(25 * kHour);
    step_wall_clock(wall_ms);
    below.store.control().tick_seen.lo.store_relaxed(0);
    resume(false);
    step_wall_clock(-wall_ms);
    return (age.now_ms() - before + kHour / 2) / kHour;
  };
  for (const int64_t wall_ms : {int64_t{0}, kTo1970, kTo2099})
    EXPECT_EQ(counted_by_restart(wall_ms), 25);
  base::AtomicU64& boot = below.store.cell(below.tables.hold(0)).word(book::kTickBoot).lo;
  boot.store_relaxed(boot.load_relaxed() ^ 1);
  EXPECT_EQ(counted_by_restart(0), 0) << "the tick is of another boot";
}

TEST_F(BookAgeResumed, ALongerWindowRemembersWhetherIdsHadLeftTheShorterOne) {
  const IdTable below(small_);
  const book::Age age(below.store, below.tables);
  const auto pretend_former_window = [&](int64_t window_ms) {
    commit::Cell& head = below.store.cell(below.tables.hold(0));
    EXPECT_EQ(head.word(book::kTickWindow).lo.load_relaxed(), uint64_t{24 * kHour});
    head.word(book::kTickWindow).lo.store_relaxed(static_cast<uint64_t>(window_ms));
  };
  const Position old = must(small_.session.pay(payment(small_.fresh_id()))).position;
  pass_time(small_.book, small_.session, 2 * kHour);
  pretend_former_window(3 * kHour);
  resume(false);
  EXPECT_EQ(age.peek_forgotten_horizon(), 0u);

  step_time(2 * kHour);
  pretend_former_window(kHour);
  EXPECT_GE(age.peek_forgotten_horizon(), old.value) << "before the first tick";
  resume(false);
  const Position young = must(small_.session.pay(payment(small_.fresh_id()))).position;
  pass_time(small_.book, small_.session, 2 * kHour);
  EXPECT_GE(age.peek_forgotten_horizon(), old.value);
  EXPECT_LT(age.peek_forgotten_horizon(), young.value);
  EXPECT_EQ(age.peek_horizon(), 0u);
}

// The session of the last tick may have slept before its commit, while this id was paid.
TEST_F(BookAgeResumed, TheBootClockDoesNotAgeTheNewestMark) {
  const PaymentId id = small_.fresh_id();
  must(small_.session.pay(payment(id)));
  step_time(61 * kSecond);
  tick(false);
  step_time(25 * kHour);
  IdTable(small_).store.control().tick_seen.lo.store_relaxed(0);
  resume(false);
  step_time(61 * kSecond);
  EXPECT_FALSE(is_evicted_by_others(id));
}

TEST_F(BookAgeResumed, AClockThatIsWrongAfterAStartEvictsNothing) {
  const PaymentId id = small_.fresh_id();
  must(small_.session.pay(payment(id)));
  step_time(61 * kSecond);
  tick(true);
  for (const int64_t moved : {kTo2099, kTo1970}) {
    be_off(moved);
    resume(false);
    step_time(61 * kSecond);
    EXPECT_FALSE(is_evicted_by_others(id));
    EXPECT_GT(std::abs(small_.book.status().clock_ahead.count()), kHour);
    step_wall_clock(-moved);
  }
}

}  // namespace
}  // namespace casbook::book_age_test
