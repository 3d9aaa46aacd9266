// Sets a host's wall clock a day ahead for a few seconds while processes pay, as happens when it
// synchronises with a wrong server. No payment may be executed twice.
#include "support/places.h"
#include "unit/support/apply_book.h"

namespace casbook::command_clock_test {
namespace {

using nlohmann::json;
using test_support::Started;
using test_support::Words;

class CommandClock : public test_support::ApplyBook {
 protected:
  CommandClock() : ApplyBook(test_support::instrumented_command_path()) {}

  static std::string rows(int from, int to) {
    std::string text = test_support::kApplyHeader;
    for (int i = from; i < to; ++i) text += "p" + std::to_string(i) + ",bank,bob,0.01,CZK\n";
    return text;
  }
};

TEST_F(CommandClock, AClockBrieflyADayAheadPaysNothingTwice) {
  const Words ahead{"CASBOOK_CLOCK_AHEAD=90000000"};  // 25 h
  // The table has 4000 places, so that the second file needs those of the first.
  ASSERT_EQ(apply(rows(0, 2000)).exit_code, 0);
  const json meanwhile = apply(rows(2000, 6000), {}, ahead).object();
  const std::string paid = available("bob");
  const json again = apply(rows(0, 2000)).object();
  EXPECT_EQ(again.at("replayed"), 2000);
  EXPECT_EQ(available("bob"), paid);
  EXPECT_LT(meanwhile.at("executed"), 4000) << "the table was not full";

  const auto clock_ahead_s = [&](const Words& settings) {
    Started status(bench_.program(), bench_.words({"status", "b", "--json"}), settings);
    return status.wait().object().at("clock_ahead_ms").get<int64_t>() / 1000;
  };
  EXPECT_NEAR(static_cast<double>(clock_ahead_s(ahead)), 90'000, 1);
  EXPECT_NEAR(static_cast<double>(clock_ahead_s({})), 0, 1);
}

}  // namespace
}  // namespace casbook::command_clock_test
