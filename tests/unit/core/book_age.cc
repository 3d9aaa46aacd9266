// Tests that a book's age follows the elapsed time, regardless of the wall clock.
#include "book/ids/age.h"

#include <vector>

#include <gtest/gtest.h>

#include "book/accounts/hold_table.h"
#include "support/dated_id.h"
#include "support/id_table.h"

namespace casbook::book_age_test {
namespace {

using namespace test_support;

constexpr int64_t kSecond = 1000, kHour = 3600 * kSecond;
constexpr int64_t kTo1970 = -50ll * 365 * 24 * kHour, kTo2099 = 73ll * 365 * 24 * kHour;

CreateOptions options() {
  CreateOptions options = small_options();
  options.payments = 2000;
  options.records = 4096;
  return options;
}

class BookAge : public testing::Test {
 protected:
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

  SmallBook small_{options()};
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
  const auto paid = pay(300);
  step_time(70 * kSecond);
  step_wall_clock(GetParam().ms);
  const auto meanwhile = pay(300);
  EXPECT_EQ(paid_again(paid), 0);
  step_time(70 * kSecond);
  EXPECT_EQ(paid_again(paid), 0);
  step_wall_clock(-GetParam().ms);
  EXPECT_EQ(paid_again(paid), 0);
  EXPECT_EQ(paid_again(meanwhile), 0);
  // And ids with a date go on being paid.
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

// When the clock is right again, IDs with a date are taken, though others had the wrong date.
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
    step_time(24 * kHour);
    EXPECT_EQ(pay(100).size(), 100u) << "day " << day;
  }
  step_wall_clock(-GetParam().ms);
  for (int day = 0; day < 2; ++day) {
    live_for_two_hours();
    step_time(24 * kHour);
  }
  EXPECT_EQ(pay(100).size(), 100u);
  EXPECT_TRUE(small_.audit_is_ok());
}

INSTANTIATE_TEST_SUITE_P(Of, BookAgeWithAWrongClock,
                         testing::Values(Moved{"ADayAndAnHourAhead", 25 * kHour},
                                         Moved{"AnHourBack", -kHour}, Moved{"Year1970", kTo1970},
                                         Moved{"Year2099", kTo2099}),
                         [](const auto& given) { return std::string(given.param.name); });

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
  int64_t age_ms() const {
    const IdTable below(small_);
    return book::Age(below.store, below.tables).now_ms();
  }
  bool has_aged_a_day_since(int64_t before_ms) const { return age_ms() - before_ms >= 24 * kHour; }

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
      must(small_.session.pay(payment(small_.fresh_id())));
      const int64_t paid_ms = age_ms();
      step_time(61 * kSecond);
      tick(before);
      step_time(61 * kSecond);
      tick(before);
      be_off(25 * kHour);
      resume(after);
      step_time(61 * kSecond);
      EXPECT_EQ(has_aged_a_day_since(paid_ms), before && after);
      EXPECT_LT(std::abs(small_.book.status().clock_ahead.count()), kSecond);
    }
}

// A machine was paused for a day, which its boot clock does not count, and its wall clock was
// stepped. That is no downtime, though the next start finds both clocks synchronised.
TEST_F(BookAgeResumed, AClockStepDoesNotCountAsDowntime) {
  (void)pay(1);
  step_time(61 * kSecond);
  tick(true);
  step_wall_clock(25 * kHour);
  step_time(61 * kSecond);
  must(small_.session.pay(payment(small_.fresh_id())));  // and ticks
  const int64_t paid_ms = age_ms();
  be_off(kSecond);
  resume(true);
  step_time(61 * kSecond);
  EXPECT_FALSE(has_aged_a_day_since(paid_ms));
}

// A book on a disk that another host has mounted, which has been up for a month.
TEST_F(BookAgeResumed, AnotherHostsBootClockDoesNotAgeTheBook) {
  must(small_.session.pay(payment(small_.fresh_id())));
  const int64_t paid_ms = age_ms();
  step_time(61 * kSecond);
  (void)pay(1);
  const IdTable below(small_);
  base::AtomicU64& seen = below.store.control().tick_seen.hi;
  seen.store_relaxed(seen.load_relaxed() ^ 1);
  step_boot_clock(30 * 24 * kHour);
  step_wall_clock(61 * kSecond);
  EXPECT_FALSE(has_aged_a_day_since(paid_ms));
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

TEST_F(BookAgeResumed, AClockThatIsWrongAfterAStartDoesNotAgeTheBook) {
  must(small_.session.pay(payment(small_.fresh_id())));
  const int64_t paid_ms = age_ms();
  step_time(61 * kSecond);
  tick(true);
  for (const int64_t moved : {kTo2099, kTo1970}) {
    be_off(moved);
    resume(false);
    step_time(61 * kSecond);
    EXPECT_FALSE(has_aged_a_day_since(paid_ms));
    EXPECT_GT(std::abs(small_.book.status().clock_ahead.count()), kHour);
    step_wall_clock(-moved);
  }
}

}  // namespace
}  // namespace casbook::book_age_test
