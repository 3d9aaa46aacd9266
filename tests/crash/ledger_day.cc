// Tests holds, linked payments and refunds when their sender dies and when the host loses its
// memory.
#include "support/ledger_day.h"

#include <gtest/gtest.h>

#include "support/served_book.h"

namespace casbook::ledger_day_test {
namespace {

using namespace test_support;

// Returns whether the sender was struck. Another sends the whole day again.
bool strike_and_send_again(const Strike& strike) {
  SmallBook small(ledger_options());
  LedgerDay survivor(small.book);
  Child victim([&] {
    Book book = small.attach();
    LedgerDay day(book);
    arm(strike);
    day.send();
    disarm();
  });
  const bool is_struck = victim.was_killed_by(SIGKILL);
  EXPECT_TRUE(is_struck || victim.succeeded());
  EXPECT_TRUE(must(small.book.audit()).ok);
  const auto answers = survivor.send();
  EXPECT_EQ(survivor.describe(), LedgerDay::kWhole);
  EXPECT_EQ(LedgerDay(small.book).send(), answers);
  EXPECT_TRUE(must(small.book.audit()).ok);
  return is_struck;
}

TEST(LedgerSender, MayDieAtEachFaultPoint) {
  uint32_t strikes = 0;
  for (size_t i = 0; i < kFaultPoints; ++i) {
    const auto point = static_cast<base::FaultPoint>(i);
    // Each of the day's thirteen commits, and then a share of the widest one's locks and words.
    for (uint64_t nth = 1; strike_and_send_again({point, nth}); nth += nth < 14 ? 1 : 7, ++strikes)
      ASSERT_FALSE(HasFailure()) << base::fault_point_name(point) << ", passage " << nth;
  }
  EXPECT_GT(strikes, 100u);
}

TEST(LedgerSender, MayDieBetweenFaultPoints) {
  uint64_t nth = 1;
  for (; strike_and_send_again({.nth = nth}); nth += 61)
    ASSERT_FALSE(HasFailure()) << "access " << nth;
  EXPECT_GT(nth, 5000u);
}

TEST(LedgerRecovery, GivesTheFirstAnswersFromTheJournalAndFromACheckpoint) {
  ServedBook served;
  served.place().limits = {"--accounts", "80", "--payments", "2000", "--records", "1024"};
  std::vector<Position> answers;
  for (int life = 0; life < 3; ++life) {
    DaemonProcess daemon(served.place());
    ASSERT_TRUE(daemon.await_serving()) << daemon.events();
    Book book = must(Book::attach(served.place().book, served.place().shm));
    LedgerDay day(book, Level::durable);
    if (life == 0) answers = day.send();
    EXPECT_EQ(day.describe(), LedgerDay::kWhole);
    EXPECT_EQ(day.send(), answers);
    EXPECT_TRUE(must(book.audit()).ok);
    if (life == 1) must(book.request_checkpoint(std::chrono::seconds(30)));
    daemon.kill();
    served.lose_arena();
  }
}

}  // namespace
}  // namespace casbook::ledger_day_test
