#include "history/timeline.h"

#include <algorithm>
#include <thread>

#include "base/error.h"
#include "journal/directory_storage.h"
#include "log/durable.h"
#include "log/log_reader.h"
#include "log/terms.h"

namespace casbook::past {

namespace {

constexpr std::chrono::milliseconds kDurableWait{2000};  // for what was paid a moment ago
// The daemon removes segments, and a follower's disk may be behind its book.
constexpr uint32_t kReadTriesMax = 5;
constexpr std::chrono::milliseconds kReadPause{20};

// Ledgers and accounts keep their numbers over a resize. A cell that stands where a hash says is
// only moved into its table.
uint64_t move_unit(uint64_t unit, const arena::FixedHeader& from, const arena::FixedHeader& to) {
  for (uint32_t table = 0; table < arena::kCellTableCount; ++table) {
    const auto old = arena::extent_of(from, static_cast<arena::CellTable>(table));
    const auto now = arena::extent_of(to, static_cast<arena::CellTable>(table));
    const uint64_t index =
        (unit - old.first_unit) / commit::units_of(commit::table_words(from.geometry, table));
    if (unit < old.first_unit || index >= old.count) continue;
    return now.first_unit + index % std::max<uint64_t>(now.count, 1) *
                                commit::units_of(commit::table_words(to.geometry, table));
  }
  return unit;
}

bool is_empty_directory(const std::string& path) {
  const auto names = journal::DirectoryStorage::at(path).list();
  return names && names->empty();
}

}  // namespace

void move_changes(log::Record& record, const arena::FixedHeader& from,
                  const arena::FixedHeader& to) {
  for (log::Change& change : std::span(record.changes, record.change_count))
    change.where =
        commit::make_where(move_unit(change.unit(), from, to), change.word(), change.mode());
}

Result<void> Timeline::open(Tail tail) {
  const commit::Store& store = core_->store;
  end_ = log::last_position(store);
  if (log::is_journaled(store)) {
    directory_ = api::read_journal_status(*core_, {}).directory;
    if (tail == Tail::awaited && api::is_daemon_alive(*core_))
      (void)!api::wait_held(*core_, end_, Level::durable, kDurableWait);  // else it ends earlier
    const Position durable = log::durable_position(store);
    has_undurable_tail_ = durable.lsn() < end_.lsn();
    if (has_undurable_tail_) end_ = durable;
  }
  return list();
}

Result<void> Timeline::list() {
  const commit::Store& store = core_->store;
  auto stored = Stored::open(directory_, end_);
  if (!stored) return stored.error();
  stored_ = std::move(*stored);
  // A container may have an empty directory at that path, which is not a book without records.
  if (stored_->journal_id() == 0 && is_empty_directory(directory_))
    return base::error_of(Code::io_error, "this process sees no journal in " + directory_);
  if (stored_->journal_id() != 0 && stored_->journal_id() != log::journal_of(store).id)
    return base::error_of(Code::foreign_journal, directory_);
  if (auto own = stored_->expect_history_of(store, end_); !own) return own;
  std::vector<Range> ranges{{std::max(log::log_floor(store), commit::kFirstLsn), UINT64_MAX}};
  for (const Stretch& stretch : stored_->stretches()) ranges.push_back(stretch.range);
  runs_ = join_ranges(std::move(ranges));
  return {};
}

bool Timeline::has(Range range) const {
  const auto has_all = [&](const Range& run) {
    return run.has(range.first) && run.has(range.last);
  };
  return range.is_empty() || std::ranges::any_of(runs_, has_all);
}

std::optional<ArchiveHeader> Timeline::find_file(uint64_t lsn) const {
  const Stretch* const stretch = stored_->find(lsn);
  if (!stretch || !stretch->file || stretch->range.first != lsn) return {};
  return *stretch->file;
}

std::vector<uint64_t> Timeline::list_starts() const {
  std::vector<uint64_t> starts;
  for (const Range& run : runs_) starts.push_back(run.first);
  for (const Stretch& stretch : stored_->stretches())
    if (stretch.file) starts.insert(starts.end(), {stretch.range.first, stretch.range.last + 1});
  std::ranges::sort(starts);
  starts.erase(std::unique(starts.begin(), starts.end()), starts.end());
  return starts;
}

// Takes what it has passed on out of `wanted`; all of it when the sink has had enough.
Result<void> Timeline::read_stored(Selection& wanted, bool moves, const UnmovedSink& sink) const {
  const std::shared_ptr<const Stored> stored = stored_;
  const Stretch* const stretch = stored->find(wanted.next());
  if (!stretch || !wanted.has_next_in(stretch->range)) return {};
  const arena::FixedHeader& today = core_->mapping->header();
  const bool is_moved =
      moves && journal::digest_cell_layout(stretch->layout) != journal::digest_cell_layout(today);
  const auto record = std::make_unique<log::Record>();
  return stored->read(*stretch, wanted, [&](std::span<const uint64_t> words) {
    // A follower's disk may still have the tail of a deposed leader.
    if (position_in(words).term() < end_.term() &&
        log::standing_of(core_->store, position_in(words)) == log::Standing::undone)
      return false;
    log::unpack(words, *record);
    if (is_moved) move_changes(*record, stretch->layout, today);
    if (sink(*record, stretch->layout)) return true;
    wanted.drop_rest();
    return false;
  });
}

Result<void> Timeline::read(Selection wanted, const RecordSink& sink) {
  return read_records(std::move(wanted), true,
                      [&](const log::Record& record, const auto&) { return sink(record); });
}

Result<void> Timeline::read_unmoved(Selection wanted, const UnmovedSink& sink) {
  return read_records(std::move(wanted), false, sink);
}

Result<void> Timeline::read_records(Selection wanted, bool moves, const UnmovedSink& sink) {
  const auto record = std::make_unique<log::Record>();
  for (uint32_t tries = 0; !wanted.is_done();) {
    const uint64_t next = wanted.next();
    if (log::fetch(core_->store, next, *record) == log::Fetch::got) {
      if (!sink(*record, core_->mapping->header())) return {};
      wanted.advance();
      continue;
    }
    auto read = read_stored(wanted, moves, sink);
    tries = wanted.has_next_in({next, next}) ? tries + 1 : 0;
    if (tries == 0) continue;
    if (tries == kReadTriesMax && !read) return read;
    if (tries == kReadTriesMax)
      return base::error_of(Code::past_missing,
                            "the record at LSN " + std::to_string(next) + " is missing");
    std::this_thread::sleep_for(kReadPause * tries);
    if (auto listed = list(); !listed) return listed;
  }
  return {};
}

}  // namespace casbook::past
