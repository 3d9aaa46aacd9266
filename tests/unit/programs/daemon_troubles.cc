// Tests that a trouble is reported in four places: an event, a metric, `status` and `cluster
// status`.
#include <filesystem>

#include <gmock/gmock.h>

#include "daemon/metrics/figures.h"
#include "maintenance/host/troubles.h"
#include "support/command_book.h"
#include "support/places.h"
#include "unit/support/captured_errors.h"

namespace casbook::daemon::daemon_troubles_test {
namespace {

using namespace test_support;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class Troubles : public CommandBook {
 protected:
  Troubles() : CommandBook(command_path()) {}
  std::vector<Trouble> read() const { return read_troubles(bench_.directory(), "b"); }

  const Trouble silent_{"peer_silent", "3", Severity::warn, "node 3 is silent: start it"};
  const Trouble other_{"peer_silent", "2", Severity::error, "node 2 is silent: start it"};
};

TEST_F(Troubles, HaveTheSameTextEverywhereAndAreLoggedOnce) {
  const PublishedTroubles published(bench_.directory(), "b");
  const CapturedErrors events;
  ASSERT_TRUE(open_event_log("info"));
  for (int i = 0; i < 3; ++i) raise_trouble(silent_, {{"look", i}});
  EXPECT_THAT(events.text(),
              testing::EndsWith("level=warn event=peer_silent look=0 subject=3 hint=\"" +
                                silent_.text + "\"\n"));
  EXPECT_THAT(format_metrics("b", nullptr),
              HasSubstr(R"(casbook_trouble{book="b",name="peer_silent",subject="3",)"
                        R"(severity="warn",text="node 3 is silent: start it"} 1)"));
  for (const char* when : {"with a book", "without one"}) {
    for (Words words : {Words{"status", "b"}, Words{"cluster", "status", "b"}}) {
      EXPECT_THAT(run(words).out, HasSubstr("peer_silent: " + silent_.text)) << when;
      words.push_back("--json");
      EXPECT_EQ(run(words).object().at("troubles").at(0).at("text"), silent_.text) << when;
    }
    run({"destroy", "b", "--yes"});
  }
  EXPECT_EQ(run({"status", "b"}).exit_code, 3);
}

TEST_F(Troubles, AreRaisedAndClearedIndependently) {
  const PublishedTroubles published(bench_.directory(), "b");
  raise_trouble(silent_);
  raise_trouble(other_);
  EXPECT_THAT(read(), ElementsAre(silent_, other_));
  EXPECT_TRUE(clear_trouble("peer_silent", "3"));
  EXPECT_FALSE(clear_trouble("peer_silent", "3"));
  std::filesystem::remove(bench_.directory() + "/.casbook-troubles.b");
  PublishedTroubles::refresh();
  EXPECT_THAT(read(), ElementsAre(other_));
  clear_troubles("peer_silent");
  EXPECT_THAT(read(), IsEmpty());
  for (int i = 0; i < 100; ++i)
    raise_trouble({.name = "many", .subject = std::to_string(i), .text = std::string(999, '\n')});
  EXPECT_EQ(read().size(), kTroublesMax);
  EXPECT_EQ(read(), standing_troubles());
}

TEST_F(Troubles, BelongToTheFirstDaemonAndVanishWhenItDies) {
  Started first([&] {
    const PublishedTroubles published(bench_.directory(), "b");
    raise_trouble(silent_);
    return pause();
  });
  ASSERT_TRUE(await([&] { return !read().empty(); }));
  {
    const PublishedTroubles second(bench_.directory(), "b");
    raise_trouble(other_);
  }
  EXPECT_THAT(read(), ElementsAre(silent_));
  first.signal(SIGKILL);
  first.wait();
  EXPECT_THAT(read(), IsEmpty());
  expect_done({"destroy", "b", "--yes"});
  EXPECT_TRUE(std::filesystem::is_empty(bench_.directory()));
}

}  // namespace
}  // namespace casbook::daemon::daemon_troubles_test
