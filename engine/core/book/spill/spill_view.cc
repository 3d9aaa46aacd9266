#include "book/spill/spill_view.h"

#include <algorithm>

#include "base/error.h"
#include "book/accounts/hold_table.h"
#include "book/ids/payment_ids.h"
#include "book/spill/open_runs.h"
#include "book/spill/run_reader.h"
#include "book/spill/spill_state.h"
#include "log/durable.h"

namespace casbook::book {

namespace {

using Filter = std::shared_ptr<const FilterFile>;

// Maps the file that has the name now, and shares it with the other threads of the process.
Filter reopen_filter(const commit::Store& store) {
  const arena::Mapping& mapping = store.mapping();
  const FilterOwner owner{log::journal_of(store).id, mapping.geometry().hash_seed};
  const auto opened = FilterFile::open(mapping.path(), owner, false);
  if (!opened) return nullptr;
  SharedSpill{*opened, SharedSpill::of(mapping).runs}.offer_to(mapping);
  return *opened;
}

// Returns null if no filter covers the position.
Filter find_filter(const commit::Store& store, uint64_t spilled, CatalogHead& head) {
  Filter filter = SharedSpill::of(store.mapping()).filter;
  head = filter ? filter->read_head() : CatalogHead{};
  if (filter && head.covered >= spilled) return filter;
  if (filter && filter->has_name()) return nullptr;
  filter = reopen_filter(store);
  head = filter ? filter->read_head() : CatalogHead{};
  return head.covered >= spilled ? filter : nullptr;
}

// The three ways in which a key can be on disk.
struct DiskCandidates {
  bool is_in_filter = false;
  int64_t date_ms = -1;
  std::optional<IdNumber> number;

  DiskCandidates(const FilterFile& filter, const CatalogHead& head, const SpillKey& key)
      : is_in_filter(head.inserted != 0 && filter.may_have(key.hash)) {
    if (!key.form) return;
    if (key.form->kind == kNumberKind) {
      if (head.numbers.has(number_of(*key.form))) number = number_of(*key.form);
    } else if (const int64_t own_ms = read_time_bits(*key.form); own_ms <= key.gone_ms) {
      date_ms = own_ms;
    }
  }
  bool is_none() const { return !is_in_filter && date_ms < 0 && !number; }
  bool falls_on(const RunSummary& run) const {
    return (is_in_filter && run.filtered != 0) || (number && run.numbers.has(*number)) ||
           (date_ms >= run.first_date_ms && date_ms <= run.last_date_ms);
  }
};

// Reads runs while the daemon merges and replaces them.
class RunWalk {
 public:
  using ReadRun = std::function<Result<void>(const RunReader&)>;

  RunWalk(const commit::Store& store, uint64_t spilled, Filter filter)
      : store_(store), spilled_(spilled), filter_(std::move(filter)) {
    if (filter_) catalog_ = filter_->read_catalog();
  }

  bool is_ready() const { return filter_ && catalog_.head.covered >= spilled_; }
  const FilterFile& filter() const { return *filter_; }
  const RunCatalog& catalog() const { return catalog_; }
  int64_t forgotten_ms() const { return std::max(forgotten_ms_, catalog_.head.forgotten_ms); }

  // Returns false if the walk has to go on with a newer catalog, or is not ready any more.
  bool read(SpillRange range, const ReadRun& read_run) {
    if (read_from(RunReader::open(filter_->runs_directory(), range), read_run)) return true;
    if (take_newer_catalog()) return false;
    // This also makes the daemon look at a damaged run.
    if (read_from(RunReader::open_through_daemon(store_.mapping().path(), range), read_run))
      return true;
    if (!take_newer_catalog()) filter_ = nullptr;
    return false;
  }

  // Visits the run's entries with that hash, and returns what read() does.
  bool find(const RunSummary& run, uint64_t hash, const RunReader::Visit& visit) {
    // An open run has the catalog's salt, so the catalog also covers what that run has forgotten.
    const auto words =
        open_runs_ ? open_runs_->find(filter_->runs_directory(), run, hash) : std::nullopt;
    if (!words) return read(run.range, [&](const RunReader& one) { return one.find(hash, visit); });
    for (size_t at = 0; at < words->size(); at += SpillEntry(&(*words)[at]).size())
      visit(SpillEntry(&(*words)[at]));
    return true;
  }

 private:
  bool read_from(const Result<RunReader>& run, const ReadRun& read_run) {
    const arena::Geometry& geometry = store_.mapping().geometry();
    if (!run || run->header().hash_seed != geometry.hash_seed) return false;
    if (run->header().may_have_long_ids() && geometry.is_converted()) return false;
    // The file may have been replaced since the catalog was read.
    forgotten_ms_ = std::max(forgotten_ms_, run->header().forgotten_ms);
    return static_cast<bool>(read_run(*run));
  }

  // Returns true only if the list of runs has changed.
  bool take_newer_catalog() {
    if (!filter_->has_name())
      if (Filter named = reopen_filter(store_)) filter_ = std::move(named);
    const RunCatalog former = std::exchange(catalog_, filter_->read_catalog());
    const auto is_listed = [this](const RunSummary& run) {
      return std::ranges::count(catalog_.runs, run.range, &RunSummary::range) != 0;
    };
    return !std::ranges::all_of(former.runs, is_listed);
  }

  const commit::Store& store_;
  const std::shared_ptr<OpenRuns> open_runs_ = SharedSpill::of(store_.mapping()).runs.lock();
  const uint64_t spilled_;
  Filter filter_;
  RunCatalog catalog_;
  int64_t forgotten_ms_ = -1;
};

// Returns false if the search has to begin again.
bool search_runs(RunWalk& walk, const SpillKey& key, const RunReader::Visit& visit,
                 const std::function<bool()>& is_settled) {
  const DiskCandidates suspicion(walk.filter(), walk.catalog().head, key);
  const std::vector<RunSummary> runs = walk.catalog().runs;
  for (size_t i = runs.size(); i-- > 0 && !is_settled();)
    if (suspicion.falls_on(runs[i]) && !walk.find(runs[i], key.hash, visit)) return false;
  return true;
}

}  // namespace

bool is_paid_id(const SpillEntry& entry) { return entry.is_id() && entry.code() == 0; }

bool is_refused_id(const SpillEntry& entry) {
  return entry.is_id() && entry.code() != 0 && entry.code() != kCrossing;
}

SpillView::SpillView(const commit::Store& store, const Tables& tables)
    : store_(store), spilled_word_(find_spilled_word(store, tables)) {}

void SpillView::refresh_slow() {
  spilled_ = load_spilled();
  filter_ = find_filter(store_, spilled_, head_);
  if (!filter_) head_ = {};
}

bool SpillView::rules_out_slow(const SpillKey& key) const {
  if (!filter_) return base::mutated(base::Mutant::spill_filter_optional);
  return DiskCandidates(*filter_, head_, key).is_none();
}

Result<SpillSearch> find_spilled(const commit::Store& store, const SpillKey& key,
                                 const std::function<bool(const SpillEntry&)>& is_wanted) {
  SpillSearch search;
  const uint64_t spilled = find_spilled_word(store, Tables(store)).load_relaxed();
  if (spilled == 0) return search;
  CatalogHead head;
  Filter filter = find_filter(store, spilled, head);
  if (!filter) return spill_unreadable();
  if (DiskCandidates(*filter, head, key).is_none()) return search;
  // The newest entry answers, but a refusal from before the conversion may hide a payment.
  const uint64_t horizon = commit::peek_word(store, Tables(store).hold(0), kReuseHorizon).version;
  const auto may_hide_payment = [&](const SpillEntry& entry) {
    return entry.position() <= horizon && is_refused_id(entry);
  };
  const auto supersedes = [&](const SpillEntry& entry, const SpillEntry& other) {
    if (may_hide_payment(other) && is_paid_id(entry)) return true;
    return entry.position() > other.position() && !(may_hide_payment(entry) && is_paid_id(other));
  };
  const auto visit = [&](const SpillEntry& entry) {
    const bool is_better =
        search.entry.empty() || supersedes(entry, SpillEntry(search.entry.data()));
    if (is_better && entry.position() <= spilled && is_wanted(entry))
      search.entry.assign(entry.words().begin(), entry.words().end());
  };
  const auto is_settled = [&] {
    return !search.entry.empty() && !may_hide_payment(SpillEntry(search.entry.data()));
  };
  // Progress: another round means that the daemon has replaced runs.
  for (RunWalk walk(store, spilled, std::move(filter)); walk.is_ready(); search.entry.clear()) {
    if (!search_runs(walk, key, visit, is_settled)) continue;
    search.forgotten_ms = walk.forgotten_ms();
    return search;
  }
  return spill_unreadable();
}

Result<int64_t> visit_spilled(const commit::Store& store, uint64_t after,
                              const std::function<void(const SpillEntry&)>& visit,
                              std::optional<HashRange> hashes) {
  const uint64_t spilled = find_spilled_word(store, Tables(store)).load_relaxed();
  if (spilled == 0) return int64_t{-1};
  CatalogHead head;
  RunWalk walk(store, spilled, find_filter(store, spilled, head));
  const auto take = [&](const SpillEntry& entry) {
    if (SpillRange{after, spilled}.has(entry.position())) visit(entry);
  };
  const auto scan = [&](const RunReader& run) {
    return hashes ? run.find(*hashes, take) : run.scan(take);
  };
  while (walk.is_ready()) {
    if (after >= spilled) return walk.forgotten_ms();
    const auto has_next = [&](const RunSummary& run) { return run.range.has(after + 1); };
    const auto next = std::ranges::find_if(walk.catalog().runs, has_next);
    if (next == walk.catalog().runs.end()) break;
    const SpillRange range = next->range;
    if (walk.read(range, scan)) after = range.until;
  }
  return spill_unreadable();
}

CatalogHead read_spill_figures(const commit::Store& store) {
  CatalogHead head;
  const uint64_t begun = read_spill_state(store, Tables(store)).begun;
  if (begun != 0) (void)find_filter(store, begun, head);
  return head;
}

Error spill_unreadable() {
  return base::error_of(Code::backpressure,
                        "the payment IDs on disk cannot be read. The daemon repairs them while it "
                        "runs, and casbook status then shows the reason");
}

}  // namespace casbook::book
