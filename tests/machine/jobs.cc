// Scenes in which the test decides when the daemon's background jobs run.
#include <gtest/gtest.h>

#include "daemon/runtime/troubles.h"
#include "journal/directory_storage.h"
#include "journal/entry_reader.h"
#include "machine/support/checks.h"
#include "machine/support/operator.h"
#include "machine/support/simulation.h"
#include "spill/run_directory.h"

namespace casbook::machine {
namespace {

// No table grows, and only the test asks for checkpoints.
SiteOptions make_quiet_site(uint64_t hosts) {
  SiteOptions options{.hosts = hosts};
  options.config.create.accounts = 32;
  options.config.checkpoint = {};
  options.config.scrub = {};
  return options;
}

size_t count_runs(const Host& host) {
  return must(spill::list_runs(book::id_runs_path(host.journal())), "list_runs").size();
}

void flip_in_first_segment(Host& host, uint64_t bit) {
  host.disk().flip_bit(host.journal() + "/" + journal::segment_name(1), bit);
}

bool has_trouble(const std::string& name) {
  return std::ranges::count(daemon::standing_troubles(), name, &daemon::Trouble::name) != 0;
}

TEST(Merge, KeepsEveryAnswerAtEachOfItsSteps) {
  const Outcome outcome = simulate(1, [](const std::string& directory) {
    Site site(directory, make_quiet_site(1));
    scheduler().pause("id-merger");
    while (count_runs(site.any_host()) < 10) site.send_requests(10);
    scheduler().sleep(5 * kSecond);
    require(count_runs(site.any_host()) >= 10, "a paused job has merged runs");
    uint64_t steps = 0;
    for (; scheduler().step("id-merger"); ++steps) check_book(site);
    require(steps > 8, "the merge has not stopped at each of its removals");
    scheduler().resume("id-merger");
    site.await_jobs();
    require(count_runs(site.any_host()) < 8, "the runs are not merged");
  });
  EXPECT_EQ(outcome.violation, "");
}

TEST(FlippedBit, InTheHeaderOfASegmentIsReportedAndLosesNothing) {
  const Outcome outcome = simulate(1, [](const std::string& directory) {
    Site site(directory, make_quiet_site(1));
    site.send_requests(100);
    site.await_jobs();
    flip_in_first_segment(site.any_host(), 8 * offsetof(journal::SegmentHeader, next_lsn));
    site.any_host().cut_power();
    check_book(site);
    scheduler().skip(kDay);
    site.await_jobs();
    require(has_trouble("journal_damaged"), "the scrub is silent");
    check_history(site);
  });
  EXPECT_EQ(outcome.violation, "");
}

TEST(FlippedBit, InAnUnarchivedEntryIsMendedBeforeTheOtherHostsDropIt) {
  const Outcome outcome = simulate(1, [](const std::string& directory) {
    Site site(directory, make_quiet_site(3));
    site.send_requests(200);
    site.await_jobs();
    Host& damaged = site.hosts().back();
    flip_in_first_segment(damaged, 8 * (5 * journal::kBlockBytes + 20));
    for (int i = 0; i < 4; ++i) {
      for (Host& host : site.hosts()) Operator(site).take_checkpoint(host);
      site.await_jobs();
    }
    require(journal::DirectoryStorage::at(damaged.journal()).lacks(journal::segment_name(1)),
            "the damaged segment is never archived");
  });
  EXPECT_EQ(outcome.violation, "");
}

}  // namespace
}  // namespace casbook::machine
