// Tests that resize() copies a book's whole content to the new file at any size, and that nothing
// is paid twice.
#include <ranges>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "daemon/serving/resize_request.h"
#include "support/dated_id.h"
#include "support/places.h"
#include "support/small_book.h"
#include "unit/support/interruption.h"

namespace casbook::daemon_resize_test {
namespace {

using namespace test_support;
using base::FaultPoint;
using daemon::NewLimits;
using testing::HasSubstr;

// An id of each kind in turn.
PaymentId id_of(uint64_t number, int64_t now_ms) {
  switch (number % 5) {
    case 0:
      return payment_id(number);
    case 1:
      return uuid_v7(now_ms, number);
    case 2:
      return ulid(now_ms, number);
    case 3:
      return payment_id("order " + std::to_string(number));
    default:
      return payment_id("an order with a long name, " + std::to_string(number));
  }
}

class ResizedBook : public testing::Test {
 protected:
  void SetUp() override {
    for (uint64_t i = 0; i < 12; ++i) accounts_.push_back(book_.open("a" + std::to_string(i)));
    lease_ = must(book_.session.try_acquire("batch", {.ttl = std::chrono::hours(1)})).lease;
    for (uint64_t i = 1; i <= kPayments; ++i) receipts_.push_back(must(book_.session.pay(pay(i))));
    ASSERT_EQ(code_of(book_.session.pay(refused())), Code::insufficient_available);
  }

  Payment pay(uint64_t number) const {
    return Payment(id_of(number, now_ms_))
        .debit(book_.world, static_cast<Amount>(number))
        .credit(accounts_[number % accounts_.size()], static_cast<Amount>(number));
  }
  Payment refused() const {
    return Payment(payment_id("refused"))
        .debit(accounts_[0], 1'000'000)
        .credit(book_.world, 1'000'000);
  }
  Result<void> resize(const NewLimits& limits) const {
    return daemon::resize(book_.directory.path(), "book", limits);
  }

  // In the file that has the name now.
  void expect_everything() const {
    Book book = book_.attach();
    Session session = must(book.open_session(Level::memory));
    const CheckReport checked = book.check();
    EXPECT_TRUE(checked.ok) << testing::PrintToString(checked.problems);
    for (uint64_t i = 1; i <= kPayments; ++i) {
      const Receipt again = must(session.pay(pay(i)));
      EXPECT_TRUE(again.replayed) << i;
      EXPECT_EQ(again.position, receipts_[i - 1].position) << i;
    }
    EXPECT_EQ(code_of(session.pay(refused())), Code::insufficient_available);
    for (uint64_t a = 0; a < accounts_.size(); ++a) {
      Amount expected = 0;
      for (uint64_t i = 1; i <= kPayments; ++i)
        if (i % accounts_.size() == a) expected += static_cast<Amount>(i);
      EXPECT_EQ(must(book.balance(accounts_[a])).available, expected);
      EXPECT_EQ(must(book.find_account(account_id("a" + std::to_string(a)))).index,
                accounts_[a].index);
    }
    EXPECT_EQ(must(book.lease("batch")).lease.token, lease_.token);
  }

  static constexpr uint64_t kPayments = 120;
  SmallBook book_;
  const int64_t now_ms_ = base::wall_clock_ms();
  std::vector<Account> accounts_;
  std::vector<Receipt> receipts_;
  Lease lease_;
};

TEST_F(ResizedBook, KeepsAllContentAtAnySize) {
  const NewLimits sizes[] = {{.accounts = 5000, .payments = 4000, .leases = 200, .ledgers = 60},
                             {.accounts = 14, .payments = 220, .leases = 1, .ledgers = 2},
                             {.sessions = 2, .records = 5000},
                             {.payments = 3000}};
  for (const NewLimits& limits : sizes) {
    must(resize(limits));
    expect_everything();
  }
  const BookStatus status = book_.attach().status();
  EXPECT_EQ(status.accounts_max, 14u) << "what is not given stays";
  EXPECT_GE(status.records_max, 5000u);
}

TEST_F(ResizedBook, KeepsFencingTokensValid) {
  must(resize({.leases = 100}));
  Book book = book_.attach();
  Session session = must(book.open_session(Level::memory));
  const Lease lease = must(book.lease("batch")).lease;
  const auto guarded = [&](uint64_t number, const Lease& under) {
    return session.pay(
        Payment(payment_id(number)).debit(book_.world, 1).credit(accounts_[0], 1).guard(under));
  };
  EXPECT_TRUE(guarded(5001, lease));
  Lease stale = lease;
  stale.token.value -= 1;
  EXPECT_EQ(code_of(guarded(5002, stale)), Code::lease_superseded);
}

TEST_F(ResizedBook, RefusesTooSmallLimitsAndStaysInService) {
  // More ids than the smallest table has entries.
  for (uint64_t i = 0; i < 120; ++i)
    must(book_.session.pay(
        Payment(payment_id(2000 + i)).debit(book_.world, 1).credit(accounts_[0], 1)));
  const std::pair<NewLimits, const char*> wrong[] = {{{.accounts = 5}, "accounts"},
                                                     {{.payments = 1}, "payments"},
                                                     {{.ledgers = 1}, "ledgers"},
                                                     {{.accounts = 0}, "accounts"}};
  for (const auto& [limits, field] : wrong) {
    const auto resized = resize(limits);
    ASSERT_EQ(code_of(resized), Code::bad_argument);
    EXPECT_THAT(resized.error().detail, HasSubstr(field));
  }
  EXPECT_TRUE(
      book_.session.pay(Payment(payment_id(9001)).debit(book_.world, 1).credit(accounts_[0], 1)));
}

TEST_F(ResizedBook, ReturnsBookMovedToUsersOfTheOldFile) {
  must(resize({.accounts = 100}));
  EXPECT_EQ(code_of(book_.session.pay(pay(1000))), Code::book_moved);
  EXPECT_EQ(code_of(book_.book.open_session(Level::memory)), Code::book_moved);
}

// The quarantine is lifted while everything is copied, and somebody pays.
TEST_F(ResizedBook, IsNotReplacedIfItsQuarantineIsLiftedDuringTheCopy) {
  Book other = book_.attach();
  Session payer = must(other.open_session(Level::memory));
  {
    const Interruption opened(FaultPoint::create_before_rename, [&] {
      must(other.set_quarantine(false));
      must(payer.pay(pay(1000)));
    });
    EXPECT_EQ(code_of(resize({.accounts = 100})), Code::quarantined);
    ASSERT_TRUE(opened.has_happened());
  }
  EXPECT_TRUE(must(payer.pay(pay(1000))).replayed);
  EXPECT_TRUE(payer.pay(pay(1001)));
}

// The same a moment later: the old file opens, and nobody commits in it.
TEST_F(ResizedBook, TakesNoPaymentInAFileThatHasRetired) {
  Book other = book_.attach();
  Session payer = must(other.open_session(Level::memory));
  {
    const Interruption opened(FaultPoint::replace_before_rename, [&] {
      (void)other.set_quarantine(false);
      EXPECT_FALSE(payer.pay(pay(1000)));
    });
    must(resize({.accounts = 100}));
    ASSERT_TRUE(opened.has_happened());
  }
  EXPECT_EQ(code_of(book_.attach().lookup(pay(1000).id())), Code::payment_missing);
  expect_everything();
}

TEST_F(ResizedBook, WaitsForSubscribersAndKeepsTheirPositions) {
  LogFollower follower = must(book_.book.follow("auditor", FullPolicy::refuse_payments, true));
  const auto early = resize({.accounts = 100});
  ASSERT_EQ(code_of(early), Code::backpressure);
  EXPECT_THAT(early.error().detail, HasSubstr("auditor"));
  while (must(follower.next())) {
  }
  follower.release();
  must(resize({.accounts = 100}));
  Book book = book_.attach();
  must(must(book.open_session(Level::memory)).pay(pay(1000)));
  LogFollower resumed = must(book.follow("auditor", FullPolicy::refuse_payments));
  bool has_payment = false;
  while (const auto record = must(resumed.next()))
    has_payment |= record->payment.id == pay(1000).id();
  EXPECT_TRUE(has_payment);
}

TEST_F(ResizedBook, WaitsForASubscriberThatFellBehindJustBeforeTheSeal) {
  LogFollower follower = must(book_.book.follow("auditor", FullPolicy::refuse_payments));
  const Interruption paid(FaultPoint::quarantine_before_seal,
                          [&] { must(book_.session.pay(pay(1000))); });
  EXPECT_EQ(code_of(resize({.accounts = 100})), Code::backpressure);
  EXPECT_TRUE(paid.has_happened());
}

TEST_F(ResizedBook, StaysConsistentIfALeaseHoldersAttachmentSlotIsDropped) {
  must(resize({.sessions = 40}));
  std::vector<Book> attached;
  while (attached.size() < 30) attached.push_back(book_.attach());
  Session holder = must(attached.back().open_session(Level::memory));
  must(holder.try_acquire("late", {.ttl = std::chrono::hours(1)}));
  must(resize({.sessions = 2}));
  EXPECT_THAT(book_.attach().check().problems, testing::IsEmpty());
}

TEST(FullBook, TakesNewIdsAfterAResizeAndReplaysAllEarlierOnes) {
  CreateOptions options = small_options();
  options.payments = 24;
  SmallBook book(options);
  const Account a = book.open("a");
  const int64_t now_ms = base::wall_clock_ms();
  const auto pay = [&](Session& session, uint64_t number) {
    return session.pay(Payment(uuid_v7(now_ms, number)).debit(book.world, 1).credit(a, 1));
  };
  uint64_t paid = 0;
  while (paid < 1000 && pay(book.session, paid)) ++paid;
  step_time(400 * int64_t{86'400'000});
  ASSERT_EQ(code_of(pay(book.session, paid)), Code::payment_window_full) << "no ID expires";
  must(daemon::resize(book.directory.path(), "book", {.payments = 1000}));
  Book next = book.attach();
  Session session = must(next.open_session(Level::memory));
  for (uint64_t number = 0; number <= paid; ++number)
    EXPECT_EQ(must(pay(session, number)).replayed, number < paid) << number;
  EXPECT_EQ(must(next.balance(a)).available, static_cast<Amount>(paid + 1));
}

// tests/stored/README.md has what it is.
TEST(StoredBook, IsUpgradedWholeOnceItsTwinAccountIsRenamed) {
  const ScratchDirectory directory;
  const std::string unpack = "gzip -dc " + project_path("tests/stored/casbook.older.gz") + " > " +
                             directory.path() + "/casbook.older";
  ASSERT_EQ(std::system(unpack.c_str()), 0);
  const daemon::Config config{.book = "older", .create = {.directory = directory.path()}};
  EXPECT_EQ(code_of(Book::observe("older", directory.path())), Code::format_older);
  EXPECT_EQ(code_of(daemon::upgrade(config, {})), Code::account_exists);
  ASSERT_EQ(must(daemon::upgrade(config, {"5B0E7C1A94D24F3E8A67C20F9BE1D354=twin"})), 7u);
  const Book book = must(Book::observe("older", directory.path()));
  const auto balances = must(book.snapshot()).accounts |
                        std::views::transform(&AccountBalance::available) |
                        std::ranges::to<std::vector>();
  EXPECT_THAT(balances, testing::ElementsAre(-1100, 0, 0, 0, 1100, 0));
  EXPECT_EQ(must(book.find_account(account_id("twin"))).index, 2u);
  // Each of these was paid in another spelling.
  for (const char* id :
       {"11111111-aaaa-4bbb-8ccc-dddddddddddd", "22222222-aaaa-4bbb-8ccc-dddddddddddd",
        "33333333-aaaa-4bbb-8ccc-dddddddddddd", "01ARZ3NDEKTSV4RRFFQ69G5FA1", "7300481", "order 1"})
    EXPECT_TRUE(book.lookup(payment_id(id))) << id;
  EXPECT_TRUE(book.check().ok);
  EXPECT_EQ(must(daemon::upgrade(config, {})), arena::kFormatVersion) << "nothing to do";
}

}  // namespace
}  // namespace casbook::daemon_resize_test
