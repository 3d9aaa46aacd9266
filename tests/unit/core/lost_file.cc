// Removes, renames, replaces or destroys a book's file while payers have it open. The payers must
// detect the loss, and every acknowledged payment must be in a book. fstatat() is intercepted to
// count the checks of the file, since that call is their cost.
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <thread>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "arena/life_lock.h"
#include "support/child_process.h"
#include "support/process_state.h"
#include "support/small_book.h"

namespace {
std::atomic<uint64_t> looks = 0;
}

extern "C" int fstatat(int directory, const char* path, struct stat* status, int flags) noexcept {
  ++looks;
  return static_cast<int>(syscall(SYS_newfstatat, directory, path, status, flags));
}

namespace casbook::lost_file_test {
namespace {

namespace fs = std::filesystem;
using namespace test_support;
using namespace std::chrono_literals;
using testing::HasSubstr;

constexpr int64_t kLookUs = static_cast<int64_t>(kNameLookMs) * 1000;

class LostFile : public testing::Test {
 protected:
  std::string file() const { return book_.directory.path() + "/casbook.book"; }
  Payment payment(uint64_t id) const {
    return Payment(payment_id(id)).debit(book_.world, 1).credit(a_, 1);
  }
  Result<Receipt> pay(uint64_t id) { return book_.session.pay(payment(id)); }
  // The last look is old enough for the next one.
  static void pass() { sleep_us(kLookUs + 5'000); }
  Result<Book> open() const { return Book::attach("book", book_.directory.path()); }

  SmallBook book_;
  Account a_ = book_.open("a");
};

TEST_F(LostFile, PaymentsCheckTheFileAtMostOnceIn100Ms) {
  must(pay(1));
  const uint64_t before = looks;
  const int64_t began = monotonic_ns();
  uint64_t payments = 0;
  while (monotonic_ns() - began < 1'000'000'000) {
    must(pay(1));
    ++payments;
  }
  const auto passed_ms = static_cast<uint64_t>(monotonic_ns() - began) / 1'000'000;
  EXPECT_GT(payments, 1000u);
  EXPECT_GE(looks - before, 2u);
  EXPECT_LE(looks - before, passed_ms / kNameLookMs + 1);
}

TEST_F(LostFile, EveryCallReturnsBookMovedAfter100Ms) {
  Session other = must(book_.book.open_session());
  const Lease lease = must(book_.session.try_acquire("till", {.ttl = 1h})).lease;
  Book observed = must(Book::observe("book", book_.directory.path()));
  LogReader reader = must(observed.read_log());
  const Position settings_before = observed.settings_position();
  must(pay(1));
  ASSERT_TRUE(fs::remove(file()));
  pass();
  const Position before = book_.book.position();
  EXPECT_EQ(code_of(pay(2)), Code::book_moved);
  EXPECT_EQ(code_of(pay(1)), Code::book_moved) << "a replay too";
  EXPECT_EQ(code_of(other.pay(payment(3), Level::memory, 1s)), Code::book_moved);
  std::vector<Result<Receipt>> answers(12, Code::backpressure);
  other.pay_batch(std::vector<Payment>(12, payment(4)), answers);
  for (const auto& answer : answers) EXPECT_EQ(code_of(answer), Code::book_moved);
  EXPECT_EQ(code_of(book_.session.open_ledger("GBP", 2)), Code::book_moved);
  EXPECT_EQ(code_of(book_.session.open_account(account_id("b"), {.ledger = "EUR"})),
            Code::book_moved);
  EXPECT_EQ(code_of(book_.session.set_limits(a_, {})), Code::book_moved);
  EXPECT_EQ(code_of(book_.session.close_account(a_)), Code::book_moved);
  EXPECT_EQ(code_of(book_.session.renew(lease, 1h)), Code::book_moved) << "its holder learns it";
  EXPECT_EQ(code_of(book_.session.release(lease)), Code::book_moved);
  EXPECT_EQ(code_of(book_.session.try_acquire("other")), Code::book_moved);
  EXPECT_EQ(book_.book.position(), before) << "nothing is committed any more";

  for (Book* book : {&book_.book, &observed}) {
    EXPECT_EQ(code_of(book->find_account(account_id("a"))), Code::book_moved);
    EXPECT_EQ(code_of(book->balance(a_)), Code::book_moved);
    EXPECT_EQ(code_of(book->balances(std::array{a_})), Code::book_moved);
    EXPECT_TRUE(book->ledgers().empty());
    EXPECT_TRUE(book->leases().empty());
    EXPECT_TRUE(book->lease_holders("till").empty());
    EXPECT_NE(book->settings_position(), settings_before);
    EXPECT_EQ(code_of(book->lookup(payment_id(1))), Code::book_moved);
    EXPECT_EQ(code_of(book->lease("till")), Code::book_moved);
    EXPECT_EQ(code_of(book->audit()), Code::book_moved);
    EXPECT_EQ(code_of(book->read_log()), Code::book_moved);
    EXPECT_EQ(code_of(book->open_session()), Code::book_moved);
    EXPECT_EQ(code_of(book->wait(Position::of(1, before.lsn() + 9), Level::memory, 5s)),
              Code::book_moved);
  }
  // Of the log, what was committed is read to its end first.
  Position last;
  auto record = reader.next();
  for (; record && *record; record = reader.next()) last = (*record)->position;
  EXPECT_EQ(code_of(record), Code::book_moved);
  EXPECT_EQ(last, before);

  EXPECT_EQ(code_of(open()), Code::book_missing);
  CreateOptions options = small_options();
  options.directory = book_.directory.path();
  must(Book::create("book", options));
  must(open());
  EXPECT_EQ(code_of(pay(5)), Code::book_moved) << "its handles are those of another book";
}

TEST_F(LostFile, ThatIsRenamedIsLostUntilItHasItsNameAgain) {
  const std::string aside = book_.directory.path() + "/casbook.aside";
  must(pay(1));
  fs::rename(file(), aside);
  pass();
  EXPECT_EQ(code_of(pay(2)), Code::book_moved);
  Book renamed = must(Book::attach("aside", book_.directory.path()));
  EXPECT_EQ(code_of(renamed.lookup(payment_id(2))), Code::payment_missing);
  fs::rename(aside, file());
  EXPECT_EQ(code_of(pay(2)), kDone);
  EXPECT_EQ(book_.available(a_), 2);
}

TEST_F(LostFile, IsDetectedIfItsDirectoryIsRecreated) {
  const std::string folder = book_.directory.path() + "/folder";
  CreateOptions options = small_options();
  options.directory = folder;
  fs::create_directory(folder);
  Book book = must(Book::create("b", options));
  Session session = must(book.open_session());
  must(session.open_ledger("EUR", 2));
  fs::remove_all(folder);
  fs::create_directory(folder);
  must(Book::create("b", options));
  pass();
  EXPECT_EQ(code_of(session.open_ledger("USD", 2)), Code::book_moved);
}

// What a host does to its descriptors and to its view of the file system is no loss.
TEST_F(LostFile, ClosedOrReusedDescriptorsAreNotMistakenForALoss) {
  Shared<std::atomic<int>> step;
  Child child([&] {
    Book book = must(open());
    Session session = must(book.open_session());
    const auto pays = [&](uint64_t id) { return code_of(session.pay(payment(id))); };
    closefrom(3);
    pass();
    require(pays(1) == kDone, "descriptors closed");
    // The number of a closed descriptor is another directory's now.
    for (int i = 0; i < 9; ++i) require(::open("/", O_PATH | O_DIRECTORY) >= 0, "open");
    pass();
    require(pays(2) == kDone, "descriptors used again");
    *step = 1;
    require(await([&] { return *step == 2; }), "the file was not removed");
    pass();
    require(pays(3) == Code::book_moved, "it is lost, and seen without a descriptor");
  });
  ASSERT_TRUE(await([&] { return *step == 1 || child.has_ended(); }));
  ASSERT_TRUE(fs::remove(file()));
  *step = 2;
  EXPECT_TRUE(child.succeeded());
}

TEST_F(LostFile, AChrootedProcessKeepsPayingUntilTheFileIsRemoved) {
  if (getuid() != 0) GTEST_SKIP() << "needs root";
  Shared<std::atomic<int>> step;
  const std::string cell = book_.directory.path() + "/cell";
  fs::create_directory(cell);
  Child child([&] {
    Book book = must(open());
    Session session = must(book.open_session());
    require(chroot(cell.c_str()) == 0 && chdir("/") == 0, "chroot");
    pass();
    require(code_of(session.pay(payment(1))) == kDone, "the file is there still");
    *step = 1;
    require(await([&] { return *step == 2; }), "the file was not removed");
    pass();
    require(code_of(session.pay(payment(2))) == Code::book_moved, "it is lost");
  });
  ASSERT_TRUE(await([&] { return *step == 1 || child.has_ended(); }));
  ASSERT_TRUE(fs::remove(file()));
  *step = 2;
  EXPECT_TRUE(child.succeeded());
}

TEST_F(LostFile, ALeaseWaiterGetsBookMoved) {
  must(book_.session.try_acquire("till", {.ttl = 1h}));
  Session other = must(book_.book.open_session());
  std::jthread later([&] {
    EXPECT_TRUE(await_asleep());
    fs::remove(file());
  });
  // A waiter that noticed nothing would outlast the test's time limit.
  EXPECT_EQ(code_of(other.wait_acquire("till", {.owner_id = 7, .wait = 1h})), Code::book_moved);
}

// --- destroy ---

// Payers in another process pay as fast as they can: nothing is told as done behind the removal.
TEST_F(LostFile, NoReceiptIsGivenOnceABookIsDestroyed) {
  struct Board {
    std::atomic<uint64_t> paid, is_destroyed, paid_behind;
    std::atomic<Code> end;
  };
  Shared<Board> board;
  Child payer([&] {
    Book book = must(open());
    Session session = must(book.open_session());
    for (uint64_t id = 1;; ++id) {
      const bool is_behind = board->is_destroyed != 0;
      const auto answer = session.pay(payment(id % 100));
      if (answer) ++(is_behind ? board->paid_behind : board->paid);
      if (code_of(answer) == Code::book_moved) break;
    }
  });
  ASSERT_TRUE(await([&] { return board->paid > 1000; }));
  must(Book::destroy("book", book_.directory.path()));
  board->is_destroyed = 1;
  EXPECT_TRUE(payer.succeeded());
  EXPECT_EQ(board->paid_behind, 0u);
  EXPECT_FALSE(fs::exists(file()));
  pass();
  EXPECT_EQ(code_of(book_.book.balance(a_)), Code::book_moved);
  EXPECT_EQ(code_of(Book::destroy("book", book_.directory.path())), Code::book_missing);
}

TEST_F(LostFile, AServedBookIsNotDestroyed) {
  const arena::OsFile daemon(::open(file().c_str(), O_RDWR | O_CLOEXEC));
  ASSERT_TRUE(arena::try_lock_byte(daemon, arena::kDaemonLockOffset));
  const auto refused = Book::destroy("book", book_.directory.path());
  ASSERT_EQ(code_of(refused), Code::already_served);
  EXPECT_THAT(refused.error().detail, HasSubstr("stop the daemon of book first"));
  EXPECT_EQ(code_of(pay(1)), kDone) << "nothing was done";
}

// As a directory that others may not remove from.
TEST_F(LostFile, AFailedDestroyReopensTheBook) {
  if (getuid() != 0) GTEST_SKIP() << "needs root";
  ASSERT_EQ(chmod(book_.directory.path().c_str(), 0755), 0);
  ASSERT_EQ(chmod(file().c_str(), 0666), 0);
  Child other([&] {
    require(setuid(65534) == 0, "setuid");
    require(code_of(Book::destroy("book", book_.directory.path())) == Code::no_permission,
            "refused");
  });
  EXPECT_TRUE(other.succeeded());
  EXPECT_EQ(code_of(pay(1)), kDone);
}

TEST_F(LostFile, DestroyAlsoRemovesAnInvalidBookFile) {
  const std::string path = book_.directory.path() + "/casbook.other";
  for (const off_t bytes : {off_t{0}, off_t{100}, off_t{100'000}}) {
    const arena::OsFile other(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
    ASSERT_EQ(ftruncate(other.fd(), bytes), 0);
    EXPECT_EQ(code_of(Book::destroy("other", book_.directory.path())), kDone);
    EXPECT_FALSE(fs::exists(path));
  }
}

}  // namespace
}  // namespace casbook::lost_file_test
