// A host refuses a disk that has lost acknowledged payments, and no loss of power looks like that.
#include <filesystem>

#include <gtest/gtest.h>

#include "journal/directory_storage.h"
#include "journal/lost_tail.h"
#include "journal/tail_cut.h"
#include "machine/support/checks.h"
#include "machine/support/operator.h"
#include "machine/support/simulation.h"
#include "maintenance/host/troubles.h"
#include "support/run_settings.h"

namespace casbook::machine::lost_payments_test {
namespace {

constexpr uint64_t kSeeds = 6;
constexpr int64_t kWitnessLagNs = 1200 * kMillisecond;

// No checkpoint covers the last entries.
SiteOptions make_options(uint64_t hosts = 1) {
  SiteOptions options{.hosts = hosts};
  options.config.checkpoint.every = {};
  return options;
}

void run_seeds(const std::function<void(Site&)>& scene, uint64_t hosts = 1) {
  const uint64_t first = test_support::first_seed();
  for (uint64_t seed = first; seed < first + kSeeds / hosts; ++seed) {
    const Outcome outcome = simulate(seed, [&](const std::string& directory) {
      Site site(directory, make_options(hosts));
      site.send_requests(20 + scheduler().random().below(30));
      site.await_followers();
      scene(site);
    });
    ASSERT_EQ(outcome.violation, "") << "seed " << seed;
  }
}

void expect_refusal(Host& host, const std::string& words) {
  host.start_daemon();
  const Command& daemon = host.daemon();
  scheduler().wait([&] { return !daemon.is_running(); }, scheduler().now_ns() + 10 * kSecond);
  require(daemon.result && !*daemon.result, "the daemon serves a journal that has lost payments");
  const std::string said = daemon.result->error().message();
  require(said.find(words) != std::string::npos, said);
}

struct LastEntry {
  std::string path;
  uint64_t offset = 0, bytes = 0;
  Position before;  // of the last record in the earlier entries
};

LastEntry find_last_entry(const Host& host) {
  const auto storage = journal::DirectoryStorage::at(host.journal());
  journal::EntryReader reader(storage, must(journal::list_segments(storage, 0), "list_segments"));
  LastEntry last;
  for (Position end; const auto entry = must(reader.next(), "next"); end = reader.end().position())
    last = {host.journal() + "/" + journal::segment_name(entry->segment), entry->offset,
            entry->header.bytes, end};
  return last;
}

void cut_and_go_on(Site& site, Host& host, const LastEntry& last) {
  const Command& cut = host.run("cut-tail", [&host] {
    auto storage = journal::DirectoryStorage::at(host.journal());
    const auto tail = must(journal::find_tail_cut(storage, 0), "find_tail_cut");
    must(journal::note_cut(storage, tail.last_good), "note_cut");
    return journal::cut_tail(storage, tail);
  });
  scheduler().wait([&] { return !cut.is_running(); });
  must(cut.result.value(), "cut_tail");
  host.cut_power();
  site.client().go_back_to(last.before);
  host.start_daemon();
  site.send_requests(10);
  check_book(site);
}

// Copies a directory through the simulated disk, and syncs the copy. The depth is that of the tree.
void copy_tree(const std::filesystem::path& from, const std::filesystem::path& to) {
  const auto source = journal::DirectoryStorage::at(from);
  const auto target = must(journal::DirectoryStorage::open(to), "open");
  for (const std::string& name : must(source.list(), "list")) {
    if (std::filesystem::is_directory(from / name)) {
      copy_tree(from / name, to / name);
      continue;
    }
    const auto file = must(source.open(name, journal::Storage::Access::read), name);
    const auto copy = must(target->create(name), name);
    alignas(journal::kBlockBytes) std::array<std::byte, journal::kBlockBytes> block{};
    for (uint64_t at = 0; at + block.size() <= file->bytes(); at += block.size()) {
      must(file->read(at, block), name);
      must(copy->write(at, block), name);
    }
    must(copy->sync(), name);
  }
  must(target->sync_directory(), to.string());
}

// The daemon cannot run meanwhile, because the test's own calls take no time.
std::string take_snapshot(Host& host) {
  std::string path = host.make_path("snapshot");
  copy_tree(host.journal(), path);
  return path;
}

void roll_back(Host& host, const std::string& snapshot) {
  host.cut_power();
  host.boot();
  host.replace_journal(snapshot);
}

void advance(Site& site) {
  const Position before = site.client().book().position();
  while (site.client().book().position() == before) site.send_requests(5);
  site.await_followers();
  scheduler().sleep(2 * kWitnessLagNs);
}

TEST(LostPayments, AFlippedBitInTheLastEntryIsRefusedUntilItIsCut) {
  run_seeds([](Site& site) {
    Host& host = site.any_host();
    host.cut_power();  // The witness does not know the entry yet.
    host.boot();
    const LastEntry last = find_last_entry(host);
    host.disk().flip_bit(last.path, 8 * last.offset + scheduler().random().below(8 * last.bytes));
    expect_refusal(host, "cut-tail");
    cut_and_go_on(site, host, last);
  });
}

TEST(LostPayments, ALastEntryOfZerosIsRefusedUntilItIsCut) {
  run_seeds([](Site& site) {
    Host& host = site.any_host();
    scheduler().sleep(kWitnessLagNs);
    host.cut_power();
    host.boot();
    const LastEntry last = find_last_entry(host);
    alignas(journal::kBlockBytes) static constexpr std::array<std::byte, journal::kBlockBytes>
        kZeros{};
    const std::filesystem::path path = last.path;
    const auto storage = journal::DirectoryStorage::at(host.journal());
    {
      const auto file =
          must(storage.open(path.filename(), journal::Storage::Access::write), "open");
      must(file->write(last.offset, kZeros), "write");
      must(file->sync(), "sync");
    }
    expect_refusal(host, "cut-tail");
    cut_and_go_on(site, host, last);
  });
}

TEST(LostPayments, AnOlderDiskIsRefusedUntilTheBookIsRestored) {
  run_seeds([](Site& site) {
    Host& host = site.any_host();
    Operator admin(site);
    site.await_jobs();
    const std::string snapshot = take_snapshot(host);
    if (scheduler().random().one_in(2)) admin.restart();
    advance(site);
    admin.back_up();
    roll_back(host, snapshot);
    expect_refusal(host, "older than it has been");
    admin.restore();
    host.start_daemon();
    site.send_requests(10);
    check_book(site);
  });
}

TEST(LostPayments, AnOlderMemberCatchesUp) {
  run_seeds(
      [](Site& site) {
        Host& host = site.any_host();
        site.await_jobs();
        const std::string snapshot = take_snapshot(host);
        advance(site);
        roll_back(host, snapshot);
        advance(site);
        check_book(site);
      },
      3);
}

TEST(LostPayments, OlderMembersElectNoLeader) {
  run_seeds(
      [](Site& site) {
        site.await_jobs();
        std::vector<std::string> snapshots;
        for (Host& host : site.hosts()) snapshots.push_back(take_snapshot(host));
        advance(site);
        for (size_t i = 0; i < snapshots.size(); ++i) roll_back(site.hosts()[i], snapshots[i]);
        site.restart_daemons();
        scheduler().sleep(5 * kSecond);
        for (Host& host : site.hosts())
          require(!site.client().try_connect(host), "older disks have elected a leader");
        require(std::ranges::count(daemon::standing_troubles(), "older_disk",
                                   &daemon::Trouble::name) > 0,
                "no host reports its older disk");
      },
      3);
}

// The site fails if a daemon refuses to start on a healthy disk.
void sweep_power(uint64_t hosts, uint64_t stride, const std::string& part, uint64_t cuts_min) {
  uint64_t cuts = 0;
  for (uint64_t nth = 1;; nth += stride, ++cuts) {
    Outcome outcome = simulate(test_support::first_seed() + nth, [&](const std::string& directory) {
      Site site(directory, make_options(hosts));
      site.faults().arm_blackout(nth, part, "");
      site.send_requests(10);
      advance(site);
      site.hosts().front().stop_daemon();
      if (!site.faults().is_armed()) note("interrupted");
      site.faults().finish();
      site.send_requests(10);
      check_book(site);
    });
    ASSERT_EQ(outcome.violation, "") << "at step " << nth;
    if (outcome.counts["interrupted"] == 0) break;
  }
  EXPECT_GE(cuts, cuts_min);
}

TEST(LostPayments, NoLossOfPowerFromTheFormatToTheFirstStopIsRefused) { sweep_power(1, 1, "", 30); }

TEST(LostPayments, NoLossOfPowerAtAMembersWitnessStopsTheCluster) {
  sweep_power(3, 2, "host1/disk/book.served", 4);
}

}  // namespace
}  // namespace casbook::machine::lost_payments_test
