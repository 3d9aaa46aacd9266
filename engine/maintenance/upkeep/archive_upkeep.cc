#include "maintenance/upkeep/archive_upkeep.h"

#include "base/incarnation_text.h"
#include "history/archive_compaction.h"
#include "history/timeline.h"
#include "log/incarnations.h"
#include "maintenance/host/journal_place.h"
#include "maintenance/host/troubles.h"
#include "maintenance/upkeep/disk_forecast.h"
#include "spill/spare_runs.h"

namespace casbook::daemon {

namespace {

constexpr int64_t kUpkeepRestNs = 60'000'000'000;
constexpr int64_t kUpkeepRetryNs = 1'000'000'000;

}  // namespace

ArchiveUpkeep::~ArchiveUpkeep() {
  job_.stop();
  clear_trouble("archive_not_tidied");
  publish_disk_forecast({});
}

void ArchiveUpkeep::begin_if_due() {
  if (job_.is_running()) return;
  const arena::JournalLines& lines = catalog_->core()->mapping->journal();
  // Relaxed: a stale value only delays the work.
  const std::array checkpoint{lines.checkpoint_ms.load_relaxed(),
                              lines.checkpoint_asked.load_relaxed(),
                              lines.checkpoint_answered.load_relaxed()};
  if (checkpoint == checkpoint_ && base::monotonic_ns() < due_ns_) return;
  job_.begin([this, checkpoint] {
    checkpoint_ = checkpoint;
    compact_and_report();
  });
}

// Other hosts and restored copies of the book may be given the same parent directory.
Result<void> ArchiveUpkeep::prepare_cold_directory(const std::string& directory) const {
  if (config_.cold_directory.empty()) return {};
  // It may have appeared since the daemon started.
  if (auto checked = check_cold_directory(config_); !checked) return checked;
  const api::Core& core = *catalog_->core();
  const std::string name = api::read_journal_status(core, {}).id + "-" +
                           base::format_incarnation(log::current_incarnation(core.store));
  return history::adopt_cold_directory(directory, config_.cold_directory, name);
}

Result<void> ArchiveUpkeep::compact() {
  const std::string directory = history::find_journal_directory(*catalog_->core());
  if (!history::has_archive(directory)) return {};
  history::CompactionPlan plan{.must_stop = [this] { return job_.must_stop(); }};
  auto cold = prepare_cold_directory(directory);
  if (cold && !config_.cold_directory.empty())
    plan.cold_before_ms = base::wall_clock_ms() - config_.cold_after.count();
  const auto listing = catalog_->list_afresh();
  if (!listing) return listing.error();
  const history::StoredRecords& stored = (*listing)->stored();
  publish_disk_forecast(
      forecast_disks(list_growing_folders(directory, stored, base::wall_clock_ms())));
  if (cold) cold = stored.cold_state();
  const auto keep_spare_runs = [&] {
    return spill::keep_spare_runs(catalog_->core()->store, directory, stored.dropped_lsn(),
                                  plan.must_stop);
  };
  auto spared = stored.dropped_lsn() == 0 ? Result<void>() : keep_spare_runs();
  // The drop may be what frees a full disk. The spare runs are copied from the others, and can
  // wait.
  const bool lacks_space = !spared && spared.error().code == Code::no_space;
  if (spared || lacks_space) plan.dropped_lsn = stored.dropped_lsn();
  auto compacted = history::compact_archive(*catalog_, plan);
  if (lacks_space) spared = keep_spare_runs();
  if (!cold) return cold;
  return spared ? compacted : spared;
}

void ArchiveUpkeep::compact_and_report() {
  const auto done = compact();
  const bool is_early = !done && done.error().code == Code::backpressure;
  due_ns_ = base::monotonic_ns() + (is_early ? kUpkeepRetryNs : kUpkeepRestNs);
  if (done || is_early || job_.must_stop()) return clear_troubles("archive_not_tidied");
  raise_trouble({.name = "archive_not_tidied",
                 .severity = Severity::warn,
                 .text = done.error().message() +
                         ". The daemon retries merging, moving and deleting archive files every "
                         "minute and after each checkpoint"});
}

}  // namespace casbook::daemon
