#include "maintenance/upkeep/spill_scheduler.h"

#include <algorithm>

#include "base/clock.h"
#include "book/ids/table_fill.h"
#include "book/pay/hold_reading.h"
#include "history/catalog.h"
#include "log/log_reader.h"
#include "maintenance/host/own_session.h"
#include "maintenance/host/troubles.h"
#include "spill/run_builder.h"
#include "spill/run_rebuild.h"
#include "spill/spare_runs.h"

namespace casbook::daemon {

namespace {

// A book whose tables have room to spare never spills. Once a book does, it spills earlier,
// which leaves more room for bursts.
constexpr double kFirstSpillShare = 0.7;
constexpr double kSpillShare = 0.5;
constexpr int64_t kSpillRetryNs = 1'000'000'000;
constexpr int64_t kCompactionRestNs = 1'000'000'000;
// A failed merge or repair may have taken much time and room.
constexpr int64_t kRestPerFailedTime = 100;
constexpr int64_t kMergeRetryNsMax = 60'000'000'000;
constexpr int64_t kRepairRetryNs = 5'000'000'000;

bool is_failure(const Result<void>& result) {
  return !result && result.error().code != Code::wait_cancelled;
}

// Returns what a spill would free, as a share of the room that the open holds leave. A table that
// is nearly full of open holds would otherwise be spilled for each hold that ends.
double estimate_hold_share(const api::Core& core) {
  constexpr uint32_t kSampledCells = 256;
  const book::HoldFill fill = book::estimate_hold_fill(core.store, core.tables, kSampledCells);
  const auto capacity = static_cast<double>(core.mapping->capacity(arena::GrowingTable::holds));
  const auto spillable = static_cast<double>(fill.spillable);
  const double lasting = static_cast<double>(fill.used) - spillable;
  return spillable / std::max(capacity - lasting, capacity / 8);
}

void report_set_aside(uint64_t files) {
  if (files == 0) return;
  log_event(Severity::warn, "ids_set_aside",
            {{"files", files},
             {"hint", "they are of another book or incarnation, and now end with .foreign"}});
}

void report_unreadable(const std::string& reason) {
  raise_trouble({.name = "ids_unreadable",
                 .text = reason + ". Payments whose IDs may be on disk are refused. The daemon "
                                  "retries the repair. See 'Damaged ID runs' in the runbook"});
}

}  // namespace

SpillScheduler::SpillScheduler(std::shared_ptr<api::Core> core,
                               const std::string& journal_directory, uint64_t journal_id)
    : core_(std::move(core)),
      ids_(core_->store, core_->mapping->path(), journal_directory, journal_id) {}

void SpillScheduler::stop() {
  const std::lock_guard lock(mutex_);
  if (std::exchange(is_stopped_, true)) return;
  compactor_.stop();
  writer_.stop();
  ids_.close_removed_runs();
  for (const char* name : {"ids_not_spilled", "ids_not_merged", "ids_unreadable"})
    clear_trouble(name);
}

void SpillScheduler::repair_from(FetchRuns fetch) {
  const std::lock_guard lock(mutex_);
  fetch_ = std::move(fetch);
}

// Returns the share of the fuller table that a spill would free.
double SpillScheduler::estimate_share() {
  if (const uint64_t end = log::log_end(core_->store); end != sampled_.first)
    sampled_ = {end, std::max(book::estimate_id_share(core_->store), estimate_hold_share(*core_))};
  return sampled_.second;
}

double SpillScheduler::look(bool may_commit) {
  const std::unique_lock lock(mutex_, std::try_to_lock);
  if (!lock || is_stopped_) return 0;
  const api::Core& core = *core_;
  book::SpillState state = book::read_spill_state(core.store, core.tables);
  const bool is_in_charge = may_commit && book::can_spill(core.store);
  if (is_in_charge) {
    const uint64_t covered = ids_.state().published.covered;
    if (state.is_under_way() && covered >= state.begun) {
      commit_in_own_session(core, [&](auto& writer) { end_spill(writer, core.tables, covered); });
      state = book::read_spill_state(core.store, core.tables);
    }
    const double due_share = state.begun == 0 ? kFirstSpillShare : kSpillShare;
    if (!state.is_under_way() && estimate_share() >= due_share) {
      commit_in_own_session(core, [&](auto& writer) { begin_spill(writer, core.tables); });
      arena::notify(core.store.own_event(arena::kDemandEvent));
    }
  }
  if (state.begun == 0) return 0;
  begin_writing(state, false);
  if (!compactor_.is_running() && base::monotonic_ns() >= next_compaction_ns_)
    compactor_.begin([this, fetch = fetch_] { maintain_runs(fetch); });
  return is_in_charge && state.is_under_way() ? estimate_share() : 0;
}

// A run is written only for a commit that no failover undoes.
void SpillScheduler::begin_writing(const book::SpillState& state, bool is_known_durable) {
  if (!state.is_under_way() || writer_.is_running() || ids_.state().reach >= state.begun) return;
  if (!is_known_durable && log::durable_position(core_->store).value < state.begun) return;
  if (base::monotonic_ns() >= next_write_ns_) writer_.begin([this] { write_run(); });
}

bool SpillScheduler::may_apply(std::span<const std::byte> body) {
  const book::SpillState state = book::read_spill_state(core_->store, core_->tables);
  if (!state.is_under_way() || ids_.state().reach >= state.begun) return true;
  if (!spill::ends_spill(core_->store, body)) return true;
  const std::unique_lock lock(mutex_, std::try_to_lock);
  if (lock && !is_stopped_) begin_writing(state, true);
  return false;
}

void SpillScheduler::write_run() {
  const auto done = ids_.spill([this] { return writer_.must_stop(); });
  next_write_ns_ = done ? 0 : base::monotonic_ns() + kSpillRetryNs;
  if (!is_failure(done)) {
    clear_trouble("ids_not_spilled");
    return;
  }
  raise_trouble({.name = "ids_not_spilled",
                 .text = done.error().message() +
                         ". Old payment IDs cannot move to disk, so payments are refused once the "
                         "table is full. The daemon retries every second"});
}

std::vector<book::SpillRange> SpillScheduler::find_gaps() {
  return ids_.list_gaps(book::read_spill_state(core_->store, core_->tables).spilled);
}

Result<void> SpillScheduler::repair(std::span<const book::SpillRange> gaps,
                                    const FetchRuns& fetch) {
  const auto must_stop = [this] { return compactor_.must_stop(); };
  if (fetch && fetch(gaps, must_stop))
    if (auto published = ids_.publish(must_stop); !published) return published;
  for (const book::SpillRange& gap : find_gaps())
    if (spill::restore_from_spare_runs(history::find_journal_directory(*core_), gap, must_stop))
      if (auto published = ids_.publish(must_stop); !published) return published;
  for (const book::SpillRange& gap : find_gaps()) {
    history::Timeline timeline(std::make_shared<history::Catalog>(core_));
    if (auto opened = timeline.open(history::Timeline::Tail::omitted); !opened) return opened;
    if (auto rebuilt = spill::rebuild_runs(timeline, gap, must_stop); !rebuilt) return rebuilt;
  }
  return ids_.publish(must_stop);
}

void SpillScheduler::repair_gaps(const FetchRuns& fetch) {
  const std::vector<book::SpillRange> gaps = find_gaps();
  if (gaps.empty()) {
    next_repair_ns_ = 0;
    if (clear_trouble("ids_unreadable")) log_event(Severity::info, "ids_repaired");
    return;
  }
  if (base::monotonic_ns() < next_repair_ns_) return;
  const std::string damage = ids_.state().damage;
  const std::string reason =
      damage.empty() ? ids_.directory() + "/" + gaps.front().name() + " is missing" : damage;
  if (next_repair_ns_ == 0) report_unreadable(reason);
  const auto repaired = repair(gaps, fetch);
  next_repair_ns_ = base::monotonic_ns() + kRepairRetryNs;
  if (repaired) next_compaction_ns_ = 0;
  if (is_failure(repaired)) report_unreadable(reason + " (" + repaired.error().detail + ")");
}

void SpillScheduler::compact() {
  const int64_t begun_ns = base::monotonic_ns();
  if (begun_ns < next_merge_ns_) return;
  const auto compacted = ids_.compact([this] { return compactor_.must_stop(); });
  if (compacted) {
    if (*compacted)
      next_compaction_ns_ = 0;
    else
      clear_trouble("ids_not_merged");
    return;
  }
  // A damaged run is repaired after the next check.
  if (compacted.error().code == Code::damaged || compacted.error().code == Code::book_missing ||
      compactor_.must_stop())
    return;
  // A large merge that has no room fails at once, and must not hold up the small ones.
  const int64_t now_ns = base::monotonic_ns();
  next_merge_ns_ = now_ns + std::min(kRestPerFailedTime * (now_ns - begun_ns), kMergeRetryNsMax);
  raise_trouble({.name = "ids_not_merged",
                 .severity = Severity::warn,
                 .text = compacted.error().message() +
                         ". Lookups of payment IDs on disk get slower. The daemon retries within "
                         "a minute"});
}

void SpillScheduler::maintain_runs(const FetchRuns& fetch) {
  const auto checked = ids_.check([this] { return compactor_.must_stop(); });
  next_compaction_ns_ = base::monotonic_ns() + kCompactionRestNs;
  if (is_failure(checked)) report_unreadable(checked.error().message());
  if (!checked) return;
  const uint64_t set_aside = ids_.state().set_aside;
  report_set_aside(set_aside - std::exchange(reported_set_aside_, set_aside));
  if (const uint64_t repaired_entries = ids_.state().repaired_entries;
      repaired_entries != reported_repaired_)
    log_event(
        Severity::warn, "id_filter_repaired",
        {{"entries", repaired_entries - std::exchange(reported_repaired_, repaired_entries)}});
  repair_gaps(fetch);
  compact();
}

Result<void> BuiltBookRuns::before_entry(const commit::Store& store,
                                         std::span<const std::byte> body) const {
  if (!book::read_spill_state(store, book::Tables(store)).is_under_way() ||
      !spill::ends_spill(store, body))
    return {};
  return spill::write_spill(store, book::id_runs_path(journal_directory_));
}

Result<void> BuiltBookRuns::settle(const commit::Store& store,
                                   const arena::CreateRequest& book) const {
  const book::SpillState state = book::read_spill_state(store, book::Tables(store));
  const std::string directory = book::id_runs_path(journal_directory_);
  if (auto trimmed = spill::trim_runs(directory, state.spilled); !trimmed) return trimmed;
  if (state.begun == 0) return {};
  const auto path = arena::book_path(book.directory, book.name);
  if (!path) return path.error();
  spill::IdStore ids(store, *path, journal_directory_, journal_id_);
  // The book is served without a filter too. The daemon then reports that, and retries.
  (void)!ids.publish([] { return false; });
  report_set_aside(ids.state().set_aside);
  return {};
}

}  // namespace casbook::daemon
