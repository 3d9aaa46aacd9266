// Scenarios in which the test controls when the daemon's background jobs run.
#include <gtest/gtest.h>

#include "api/book_impl.h"
#include "history/archive.h"
#include "history/index/index_files.h"
#include "history/journal_pass.h"
#include "journal/directory_storage.h"
#include "journal/entry_reader.h"
#include "log/durable.h"
#include "log/log_reader.h"
#include "machine/support/checks.h"
#include "machine/support/operator.h"
#include "machine/support/simulation.h"
#include "maintenance/host/background_job.h"
#include "maintenance/host/journal_brake.h"
#include "maintenance/host/troubles.h"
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

size_t count_files(const std::string& directory, const std::string& prefix) {
  const auto names = must(journal::DirectoryStorage::at(directory).list(), "list");
  return std::ranges::count_if(names, [&](const auto& name) { return name.starts_with(prefix); });
}

// The indexer rests for a second between two updates.
void send_and_index(Site& site, uint64_t requests) {
  site.send_requests(requests);
  site.await_durable();
  scheduler().sleep(2 * kSecond);
  site.await_jobs();
}

TEST(BackgroundJob, KeepsItsThreadBetweenPiecesOfWorkAndEndsItWhenIdle) {
  const Outcome outcome = simulate(1, [](const std::string&) {
    daemon::BackgroundJob job("tally");
    std::vector<int> counts;
    const auto count_on_thread = [&] {
      thread_local int count = 0;
      counts.push_back(++count);
    };
    for (const int64_t rest_ns : {kSecond, kSecond, 11 * kSecond, kSecond}) {
      require(job.begin(count_on_thread), "the thread was refused");
      job.join();
      require(!job.is_running() && !scheduler().has_job("tally"), "the work has not ended");
      scheduler().sleep(rest_ns);
    }
    require(counts == std::vector{1, 2, 3, 1}, "the work ran on the wrong threads");
    daemon::raise_trouble({.name = "thread_refused", .subject = "other"});
    require(job.begin(count_on_thread), "the thread was refused");
    scheduler().sleep(kMillisecond);
    require(!scheduler().has_job("tally~"), "an idle thread keeps a task that other work needs");
    daemon::clear_troubles("thread_refused");
    require(job.begin(count_on_thread), "the thread was refused");
    job.join();
    job.stop();
    require(!scheduler().has_job("tally~"), "the thread outlasts its job");
  });
  EXPECT_EQ(outcome.violation, "");
}

TEST(JournalPass, LetsACheckpointArchiveWithoutReadingIndexedRecordsAgain) {
  const Outcome outcome = simulate(1, [](const std::string& directory) {
    Site site(directory, make_quiet_site(1));
    Host& host = site.any_host();
    send_and_index(site, 600);
    const std::string archive = history::archive_path(host.journal());
    require(count_files(archive, "pending.") != 0, "the indexer has not fed the archive");
    require(count_files(archive, "records-") == 0, "the archive is ahead of the checkpoints");
    flip_in_first_segment(host, 8 * (5 * journal::kBlockBytes + 20));
    Operator(site).take_checkpoint(host);
    site.await_jobs();
    require(!has_trouble("archive_failed"), "the checkpoint has read the first segment");
    check_history(site);
  });
  EXPECT_EQ(outcome.violation, "");
}

TEST(JournalPass, LeavesNoGapOrPendingFileAfterAKillOrALostFile) {
  for (const bool is_killed : {false, true}) {
    const Outcome outcome = simulate(1, [is_killed](const std::string& directory) {
      Site site(directory, make_quiet_site(1));
      Host& host = site.any_host();
      send_and_index(site, 600);
      const std::string archive = history::archive_path(host.journal());
      if (is_killed)
        host.kill_processes();
      else
        must(journal::DirectoryStorage::at(archive).remove("pending.records.new"), "remove");
      send_and_index(site, 300);
      for (int i = 0; i < 3; ++i) Operator(site).take_checkpoint(host);
      site.await_jobs();
      require(journal::DirectoryStorage::at(host.journal()).lacks(journal::segment_name(1)),
              "the first segment is never archived");
      check_history(site);
      host.stop_daemon();
      require(count_files(archive, "pending.") == 0, "a pending file is left");
    });
    EXPECT_EQ(outcome.violation, "") << is_killed;
  }
}

TEST(JournalPass, ThatIsFarBehindUsesSeveralThreadsAndIsTheSameForTheSameSeed) {
  const auto scene = [](const std::string& directory) {
    constexpr uint64_t kRequests = 3000;
    base::tuning.file_size_divisor = 256;
    static_assert(history::JournalPass::kParallelRecordsMin / 256 < kRequests);
    Site site(directory, make_quiet_site(1));
    scheduler().pause("indexer");
    site.send_requests(kRequests);
    site.await_durable();
    scheduler().resume("indexer");
    send_and_index(site, 0);
    require(daemon::shown_history_lag.load_relaxed() < 100, "the indexer has not caught up");
    Operator(site).take_checkpoint(site.any_host());
    site.await_jobs();
    check_history(site);
  };
  const Outcome first = simulate(1, scene);
  EXPECT_EQ(first.violation, "");
  EXPECT_EQ(first.trace, simulate(1, scene).trace);
}

TEST(HistoryLag, OfAStuckIndexerStopsNoPaymentsAndEndsWhenItResumes) {
  for (const uint64_t hosts : {1, 3}) {
    const Outcome outcome = simulate(1, [hosts](const std::string& directory) {
      base::tuning.file_size_divisor = 16'384;  // The pause begins at 61 records.
      const auto find_pause_ns = [] { return daemon::shown_record_pause_ns.load_relaxed(); };
      Site site(directory, make_quiet_site(hosts));
      send_and_index(site, 50);
      require(find_pause_ns() == 0, "a daemon without a lag pauses");
      scheduler().pause("indexer");
      site.send_requests(1000);
      site.await_followers();
      require(find_pause_ns() == 20'000, "the pause is not at its limit");
      scheduler().resume("indexer");
      send_and_index(site, 0);
      require(find_pause_ns() == 0, "the pause does not end");
      check_history(site);
    });
    EXPECT_EQ(outcome.violation, "") << hosts;
  }
}

TEST(OverdueSpill, PausesTheJournalBeforeTheTableIsFullAndEndsWithTheSpill) {
  for (const uint64_t hosts : {1, 3}) {
    const Outcome outcome = simulate(1, [hosts](const std::string& directory) {
      SiteOptions options = make_quiet_site(hosts);
      options.config.create.payments = 1000;
      options.config.create.holds = 4000;
      Site site(directory, options);
      // Each daemon of the simulation shows its pause in the same place, and followers have none.
      const auto find_longest_pause_ns = [] {
        int64_t longest_ns = 0;
        scheduler().wait(
            [&] {
              longest_ns = std::max(longest_ns, daemon::shown_record_pause_ns.load_relaxed());
              return false;
            },
            scheduler().now_ns() + 100 * kMillisecond);
        return longest_ns;
      };
      const auto fill_to = [&](double share) {
        while (site.client().book().activity().payments_fill < share) site.send_requests(5);
      };
      site.send_requests(5);
      scheduler().pause("spiller");
      fill_to(0.6);
      require(find_longest_pause_ns() == 0, "a table with room pauses the journal");
      fill_to(0.85);
      const int64_t early_ns = find_longest_pause_ns();
      require(early_ns > 0 && early_ns < 20'000, "the pause does not begin gently");
      fill_to(1.1);
      require(find_longest_pause_ns() == 20'000, "the pause is not at its limit");
      scheduler().resume("spiller");
      send_and_index(site, 0);
      require(find_longest_pause_ns() == 0, "the pause does not end");
    });
    EXPECT_EQ(outcome.violation, "") << hosts;
  }
}

// Returns the virtual time that the journal needs for each record of a burst.
int64_t measure_record_ns(Site& site) {
  constexpr uint64_t kRecords = 4000;
  const int64_t began_ns = scheduler().now_ns();
  // A pause follows its entry, so only a further record shows the last one.
  for (const uint64_t records : {kRecords, uint64_t{1}}) {
    const uint64_t last_lsn = site.client().book().position().lsn() + records;
    while (site.client().book().position().lsn() < last_lsn)
      site.insist("an answer", &test::LedgerRun::step);
    site.await_durable();
  }
  return (scheduler().now_ns() - began_ns) / static_cast<int64_t>(kRecords);
}

TEST(HistoryLag, ThrottlesTheJournalWithAPausePerRecord) {
  for (const uint64_t hosts : {1, 3}) {
    const Outcome outcome = simulate(1, [hosts](const std::string& directory) {
      base::tuning.file_size_divisor = 256;  // The pause reaches its limit at 7,812 records.
      SiteOptions options = make_quiet_site(hosts);
      options.config.create.payments = 100'000;
      options.config.create.records = 16'384;
      options.config.journal.segment_bytes = 8 << 20;
      Site site(directory, options);
      send_and_index(site, 200);
      scheduler().pause("indexer");
      EXPECT_LT(measure_record_ns(site), 20'000) << hosts;
      measure_record_ns(site);
      scheduler().sleep(kSecond);
      EXPECT_GE(measure_record_ns(site), 20'000) << hosts;
      scheduler().resume("indexer");
    });
    EXPECT_EQ(outcome.violation, "") << hosts;
  }
}

// Pays every 50 us for 200 ms, and asks for a sync each time. Returns how often the durable
// position has advanced half a millisecond after its previous advance.
uint64_t count_paced_syncs(Site& site) {
  constexpr int64_t kStepNs = 50 * kMicrosecond;
  const std::shared_ptr<api::Core> core = BookAccess::core_of(site.client().book());
  Session session = must(BookAccess::wrap(core).open_session(Level::memory), "open_session");
  must(session.open_ledger("PACE", 2), "open_ledger");
  const auto open = [&](uint64_t number) {
    return must(session.open_account({ExternalId::of_number(number)},
                                     {.ledger = "PACE", .limits = kNoLimits}),
                "open");
  };
  const Account from = open(7001);
  const Account to = open(7002);
  uint64_t paced_syncs = 0;
  Position durable;
  int64_t advanced_ns = 0;
  const int64_t began_ns = scheduler().now_ns();
  for (int64_t due_ns = began_ns; due_ns < began_ns + 200 * kMillisecond; due_ns += kStepNs) {
    scheduler().sleep(std::max<int64_t>(due_ns - scheduler().now_ns(), 0));
    const PaymentId id{ExternalId::of_number(static_cast<uint64_t>(due_ns))};
    must(session.pay(Payment(id).debit(from, 1).credit(to, 1)), "pay");
    arena::notify(core->store.own_event(arena::kDemandEvent));
    const Position position = log::durable_position(core->store);
    if (std::exchange(durable, position) == position) continue;
    const int64_t gap_ns = due_ns - std::exchange(advanced_ns, due_ns);
    paced_syncs += std::abs(gap_ns - 500 * kMicrosecond) <= kStepNs;
  }
  return paced_syncs;
}

TEST(SyncPacing, SpacesTheSyncsOfASteadyLoadUnlessTheRingIsSmall) {
  for (const auto& [hosts, is_small] : {std::pair(1u, false), {3u, false}, {1u, true}}) {
    const Outcome outcome = simulate(1, [hosts = hosts,
                                         is_small = is_small](const auto& directory) {
      SiteOptions options = make_quiet_site(hosts);
      options.config.create.payments = 100'000;
      options.config.create.records = is_small ? 1024 : 65'536;
      options.config.journal.segment_bytes = 8 << 20;
      Site site(directory, options);
      site.await_leader();
      for (Host& host : site.hosts())
        host.disk().before = [](Operation operation, const std::string&) {
          if (operation == Operation::sync) scheduler().sleep(150 * kMicrosecond);
          return 0;
        };
      base::probes.access = nullptr;  // A preemption would take longer than a pause.
      const uint64_t paced_syncs = count_paced_syncs(site);
      require((paced_syncs > 100) != is_small, std::to_string(paced_syncs) + " syncs are paced");
      site.await_durable();
    });
    EXPECT_EQ(outcome.violation, "") << hosts << " hosts, a small ring: " << is_small;
  }
}

TEST(IndexMerge, OfLargeRunsKeepsNoNewRecordWaiting) {
  const Outcome outcome = simulate(1, [](const std::string& directory) {
    base::tuning.file_size_divisor = 16'384;  // A run of 64 records is large.
    Site site(directory, make_quiet_site(1));
    const std::string index = history::index_path(site.any_host().journal());
    scheduler().pause("index-merger");
    const auto send = [&](uint64_t requests) {
      site.send_requests(requests);
      scheduler().sleep(2 * kSecond);
      require(daemon::shown_history_lag.load_relaxed() < 5, "new records are not indexed");
    };
    for (int i = 0; i < 12; ++i) send(200);
    const size_t unmerged = count_files(index, "run-");
    for (int i = 0; i < 20 && scheduler().step("index-merger"); ++i) send(10);
    scheduler().resume("index-merger");
    send_and_index(site, 0);
    require(count_files(index, "run-") < unmerged, "the large runs are not merged");
    require(!has_trouble("index_failed"), "the two threads have disturbed each other");
    check_history(site);
  });
  EXPECT_EQ(outcome.violation, "");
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

TEST(FlippedBit, InAnUnarchivedEntryIsRepairedBeforeOtherHostsDropIt) {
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
