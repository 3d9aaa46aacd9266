// Tests that each kind of lease is recovered after the host loses its memory.
#include <gtest/gtest.h>
#include "support/lease_kinds.h"
#include "support/served_book.h"

namespace casbook::lease_recovery_test {
namespace {

using namespace test_support;
using namespace std::chrono_literals;

// Durable leases must survive the loss of both the daemon and the shared memory.
TEST(LeaseRecovery, EachKindComesBackFromTheJournalAndFromACheckpoint) {
  ServedBook served;
  LeaseKinds kinds;
  for (int life = 0; life < 3; ++life) {
    DaemonProcess daemon(served.place());
    ASSERT_TRUE(daemon.await_serving()) << daemon.events();
    Book book = must(Book::attach(served.place().book, served.place().shm));
    Session session = must(book.open_session(Level::memory));
    if (life == 0) kinds.grant(session, 5h);
    must(book.wait(kinds.last(), Level::durable, 30s));
    if (life > 0) kinds.expect_kept(book, Level::durable);
    if (life == 1) must(book.request_checkpoint(30s));
    daemon.kill();
    served.lose_arena();
  }
}

}  // namespace
}  // namespace casbook::lease_recovery_test
