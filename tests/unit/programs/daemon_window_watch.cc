// The warning before the window of payment ids is full.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "maintenance/host/troubles.h"
#include "maintenance/upkeep/limit_warnings.h"
#include "support/id_table.h"
#include "support/small_book.h"
#include "unit/support/aging.h"
#include "unit/support/captured_errors.h"

namespace casbook::daemon::daemon_window_watch_test {
namespace {

using namespace test_support;
using testing::HasSubstr;

CreateOptions of_a_thousand() {
  CreateOptions options = small_options();
  options.payments = 1000;
  return options;
}

class DaemonWindowWatch : public testing::Test {
 protected:
  DaemonWindowWatch() { must(open_event_log("info")); }
  void TearDown() override { clear_trouble("payment_window_filling"); }

  void pay(int count) {
    for (int i = 0; i < count; ++i)
      must(book_.session.pay(Payment(book_.fresh_id()).debit(book_.world, 1).credit(a_, 1)));
  }
  // Ten seconds later.
  std::string look() {
    const CapturedErrors errors;
    watch_.look(below_.store, now_ns_ += WindowWatch::kEveryNs);
    return errors.text();
  }

  SmallBook book_{of_a_thousand()};
  IdTable below_{book_};
  Account a_ = book_.open("a");
  WindowWatch watch_;
  int64_t now_ns_ = 0;
};

TEST_F(DaemonWindowWatch, WarnsOnceBeforeItIsFull) {
  pay(750);
  EXPECT_EQ(look(), "");
  pay(100);
  EXPECT_THAT(look(), HasSubstr("level=warn event=payment_window_filling percent=85 payments=1000 "
                                "full_in="));
  pay(50);
  EXPECT_EQ(look(), "");
  pass_window(book_.book, book_.session);  // all have left it
  pay(1);
  EXPECT_THAT(look(), HasSubstr("event=trouble_over"));
  pay(850);
  EXPECT_THAT(look(), HasSubstr("percent=85"));
}

TEST_F(DaemonWindowWatch, WarnsOnlyOnTheLeader) {
  pay(900);
  below_.store.mapping().replication().leading_until_ns.store_relaxed(1);
  EXPECT_EQ(look(), "");
  below_.store.mapping().replication().leading_until_ns.store_relaxed(0);
  EXPECT_THAT(look(), HasSubstr("percent=90"));
}

}  // namespace
}  // namespace casbook::daemon::daemon_window_watch_test
