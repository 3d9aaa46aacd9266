// The samples behind the charts of the page, over more time than a test can wait.
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "arena/duration_line.h"
#include "daemon/metrics/page_history.h"
#include "support/id_table.h"
#include "support/small_book.h"

namespace casbook::daemon::daemon_page_history_test {
namespace {

using namespace test_support;
using nlohmann::json;

class DaemonPageHistory : public testing::Test {
 protected:
  void add_sample(int64_t now_ms) {
    const std::string& path = below_.store.mapping().path();
    const std::string directory = path.substr(0, path.rfind('/'));
    history_.add_sample(*must(api::open_core(directory, "book", arena::Access::read_only)), {},
                        now_ms);
  }
  json read_figure(const char* name, int64_t now_ms) {
    return json::parse(history_.format(now_ms)).at(name);
  }
  void add_sync(std::chrono::microseconds duration) {
    arena::add_duration(below_.store.mapping().journal().sync, duration);
  }

  SmallBook book_;
  IdTable below_{book_};
  PageHistory history_;
};

TEST_F(DaemonPageHistory, KeepsOneHour) {
  constexpr int64_t kHourMs = 3'600'000, kEndMs = kHourMs + 60'000;
  for (int64_t now_ms = 0; now_ms <= kEndMs; now_ms += 1000)
    if (history_.is_due(now_ms)) add_sample(now_ms);
  const json ages = read_figure("age_ms", kEndMs);
  ASSERT_EQ(ages.size(), 721u);
  EXPECT_EQ(ages.front(), kHourMs);
  EXPECT_EQ(ages.back(), 0);
}

TEST_F(DaemonPageHistory, EachSampleCoversOnlyTheTimeSinceThePreviousOne) {
  const Account rich = book_.open_with("rich", 100);
  add_sample(0);
  for (int i = 0; i < 10; ++i)
    must(book_.session.pay(Payment(book_.fresh_id()).debit(rich, 1).credit(book_.world, 1)));
  add_sync(std::chrono::microseconds(1000));
  add_sample(5000);
  EXPECT_FALSE(
      book_.session.pay(Payment(book_.fresh_id()).debit(rich, 91).credit(book_.world, 91)));
  add_sync(std::chrono::microseconds(3));
  add_sample(15'000);
  EXPECT_EQ(read_figure("payments", 15'000), json::parse("[null, 2, 0]"));
  EXPECT_EQ(read_figure("refusals", 15'000), json::parse("[null, 0, 0.1]"));
  EXPECT_EQ(read_figure("sync_ns", 15'000), json::parse("[null, 1024000, 4000]"));
  EXPECT_EQ(read_figure("wait_ns", 15'000), json::parse("[null, null, null]"));
}

TEST_F(DaemonPageHistory, ForecastsLookBackTenMinutes) {
  EXPECT_FALSE(history_.find_earlier_use(0));
  add_sample(0);
  const uint64_t at_first = book_.book.status().accounts;
  book_.open("a");
  add_sample(5000);
  EXPECT_EQ(history_.find_earlier_use(600'000).value().accounts, at_first);
  EXPECT_EQ(history_.find_earlier_use(600'001).value().accounts, at_first + 1);
}

}  // namespace
}  // namespace casbook::daemon::daemon_page_history_test
