// Tests settings in one book. tests/python/test_config.py covers recovery and failover.
#include <map>

#include <gmock/gmock.h>

#include "daemon/serving/resize_request.h"
#include "support/random.h"
#include "support/small_book.h"

namespace casbook::settings_table_test {
namespace {

using namespace test_support;
using Changes = std::vector<SettingChange>;
using Values = std::map<std::string, std::optional<std::string>>;

constexpr size_t kRoom = 8 + 4 * 4;  // with 4 ledgers

Values values_in(const Book& book) {
  Values values;
  for (const Setting& each : must(book.settings()).in_force) values[each.key] = each.value;
  return values;
}

class SettingsTable : public ::testing::Test, protected SmallBook {
 protected:
  Position set(const Changes& changes) { return must(session.configure(changes)); }
};

TEST_F(SettingsTable, AgreesWithAMapWhileItsCellsAreUsedAgain) {
  test::Random random(1);
  Values model;
  int refusals = 0;
  for (int step = 0; step < 600; ++step) {
    Changes changes;
    Values next = model;
    for (uint64_t key = random.below(30), count = 1 + random.below(3); count > 0; --count, ++key) {
      SettingChange& change = changes.emplace_back(SettingChange{"app." + std::to_string(key)});
      if (!random.one_in(4)) change.value = std::string(random.below(227), 'a' + step % 26);
      if (change.value || next.contains(change.key)) next[change.key] = change.value;
    }
    const bool fits = next.size() <= kRoom;  // a removal takes a cell too
    ASSERT_EQ(code_of(session.configure(changes)), fits ? kDone : Code::book_full) << step;
    std::erase_if(next, [](const auto& each) { return !each.second; });
    if (fits) model = next;
    refusals += !fits;
    ASSERT_EQ(values_in(book), model) << step;
  }
  EXPECT_GT(refusals, 0);
  EXPECT_TRUE(book.check().ok);
}

TEST_F(SettingsTable, TakesTheLargestChangeByOneCommitAndItsRepetitionByNone) {
  Changes changes;
  for (char name = 'a'; changes.size() < kSettingChangesMax; ++name)
    changes.push_back({std::string("app.") + name, std::string(kSettingBytesMax - 5, name)});
  const Position position = set(changes);
  EXPECT_EQ(set(changes), position);
  EXPECT_EQ(book.position(), position);
  EXPECT_EQ(book.settings_position(), position);
  EXPECT_EQ(must(book.settings()).find("app.p"), changes.back().value);
}

TEST_F(SettingsTable, NamesAWrongChangeAndAppliesNoneOfItsList) {
  const Changes wrong = {
      {"lease.tll", "1s"},    {"lease.ttl", "0s"},
      {"lease.wait", "5"},    {"rate.", "1"},
      {"rate.fee", "1,5"},    {"rate.fee", "1e3"},
      {"app.a b", ""},        {"app.line", "a\nb"},
      {"app.right", "twice"}, {"app.long", std::string(kSettingBytesMax - 7, 'x')}};
  for (const SettingChange& change : wrong) {
    const auto answer = session.configure(Changes{{"app.right", "1"}, change});
    ASSERT_EQ(code_of(answer), Code::bad_argument) << change.key;
    const char* reason = change.key == "app.right" ? "\" is given more than once" : "\": expected";
    EXPECT_THAT(answer.error().detail, ::testing::HasSubstr(change.key + reason));
  }
  EXPECT_EQ(book.settings_position(), Position{});
}

TEST_F(SettingsTable, LosesOnlyHistoryInASmallerBook) {
  for (int i = 0; i < 17; ++i) set({{"rate." + std::to_string(i), "1"}});
  const auto shrink = [&] { return daemon::resize(directory.path(), "book", {.ledgers = 2}); };
  EXPECT_EQ(code_of(shrink()), Code::bad_argument);
  set({{"rate.3"}, {"rate.4"}});
  const Position position = set({{"rate.5", "2"}});
  const Values before = values_in(book);
  must(shrink());
  Book smaller = attach();
  EXPECT_EQ(values_in(smaller), before);
  must(must(smaller.open_session()).configure(Changes{{"rate.new", "1"}}, {}, position));
}

}  // namespace
}  // namespace casbook::settings_table_test
