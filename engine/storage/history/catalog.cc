#include "history/catalog.h"

#include <algorithm>

#include "base/assert.h"
#include "base/error.h"
#include "history/archive.h"
#include "history/timeline.h"

namespace casbook::history {

namespace {

// Two changes within one tick of the kernel's clock leave a directory with the same stamp.
constexpr int64_t kStampTickNs = 20'000'000;
// Some file systems keep only seconds, so a listing is repeated once more after this time. It is
// also the life of a listing with a fault or an undecided file.
constexpr int64_t kDoubtNs = 2'000'000'000;
constexpr int64_t kIdleCatalogNs = 60'000'000'000;

bool is_empty_directory(const std::string& path) {
  const auto names = journal::DirectoryStorage::at(path).list();
  return names && names->empty();
}

journal::FileStamp read_directory_stamp(const std::string& path) {
  if (path.empty()) return {};
  const auto stamp = journal::DirectoryStorage::at(path).read_stamp(".");
  return stamp ? *stamp : journal::FileStamp{};
}

}  // namespace

Listing::Listing(std::shared_ptr<const StoredRecords> stored, IndexFiles index)
    : stored_(std::move(stored)),
      index_(std::move(index)),
      contents_{stored_->dropped_lsn(), stored_->retention().begins_ms} {
  for (const RunFile& run : index_.runs) {
    CASBOOK_ASSERT(contents_.index_runs.empty() ||
                   contents_.index_runs.back().records.last < run.records().first);
    contents_.index_runs.push_back({run.records(), run.header().dates});
  }
  for (const Extent& extent : stored_->extents()) {
    contents_.stored.push_back(extent.range);
    if (extent.fault) contents_.unreadable.push_back(extent.range);
    if (extent.file && !find_run(extent.range))
      contents_.unindexed_files.push_back({extent.range, extent.file->dates});
  }
  contents_.stored = join_ranges(std::move(contents_.stored));
  contents_.unreadable = join_ranges(std::move(contents_.unreadable));
}

Result<void> Listing::read(Selection& wanted, const LayoutSink& begin, const WordSink& sink) const {
  CASBOOK_ASSERT(!wanted.is_done());
  const uint64_t lsn = wanted.next();
  bool has_passed_any = false;
  const auto read_from = [&](const Extent& extent) {
    return stored_->read(extent, wanted, [&](std::span<const uint64_t> record) {
      if (!std::exchange(has_passed_any, true)) begin(extent.layout);
      return sink(record);
    });
  };
  const Extent* const preferred = stored_->find(lsn);
  auto read = preferred ? read_from(*preferred) : Result<void>();
  if (has_passed_any) return {};
  failed_lsn_.store_relaxed(lsn);
  if (preferred && !preferred->name.empty() && !read && read.error().code == Code::damaged)
    note_damage(lsn);
  // The journal or an overlapping file may have what is damaged there.
  for (const Extent& other : stored_->extents()) {
    if (&other != preferred) (void)!read_from(other);
    if (has_passed_any) return {};
  }
  return read;
}

void Listing::note_damage(uint64_t lsn) const {
  damaged_lsn_.store_relaxed(lsn);
  failed_lsn_.store_relaxed(lsn);
}

const RunFile* Listing::find_run(Range records) const {
  const auto run = std::ranges::find_if(
      index_.runs, [&](const RunFile& one) { return one.records().has(records); });
  return run == index_.runs.end() ? nullptr : &*run;
}

Result<std::vector<uint64_t>> Listing::find(const IndexQuery& query) const {
  CASBOOK_ASSERT(!query.keys.empty());
  const RunFile* const run = find_run(query.records);
  if (!run) return Code::past_missing;
  if (query.pick == IndexQuery::Pick::all) return run->find_any(query.keys, query.records);
  if (query.pick == IndexQuery::Pick::last)
    return run->find_last(query.keys[0], query.records, query.count_max);
  return run->find(query.keys[0], query.records, query.count_max);
}

Result<std::vector<Dates>> Listing::read_chunks(Range records) const {
  const RunFile* const run = find_run(records);
  if (!run) return Code::past_missing;
  return run->read_chunks();
}

Catalog::Stamps Catalog::read_stamps() const {
  if (directory_.empty()) return {};
  return {read_directory_stamp(directory_), read_directory_stamp(archive_path(directory_)),
          read_directory_stamp(index_path(directory_)), read_directory_stamp(cold_directory_)};
}

Result<std::shared_ptr<const StoredRecords>> Catalog::open_stored() {
  const commit::Store& store = core_->store;
  const Position end = find_history_end(store);
  auto stored = StoredRecords::open(directory_, end, &cache_);
  if (!stored) return stored.error();
  const uint64_t journal_id = (*stored)->journal_id();
  // A container may have an empty directory at that path, which is not a book without records.
  if (journal_id == 0 && is_empty_directory(directory_))
    return base::error_of(Code::io_error, "this process sees no journal in " + directory_);
  if (journal_id != 0 && journal_id != log::journal_of(store).id)
    return base::error_of(Code::foreign_journal, directory_);
  if (auto own = (*stored)->expect_history_of(store, end); !own) {
    cache_ = {};
    return own.error();
  }
  return std::shared_ptr<const StoredRecords>(std::move(*stored));
}

Result<void> Catalog::list_again(int64_t now_ns) {
  const uint64_t failed_lsn = listing_ ? listing_->failed_lsn() : 0;
  std::erase_if(cache_.headers,
                [&](const auto& known) { return known.second.records().has(failed_lsn); });
  if (listing_ && listing_->damaged_lsn() != 0) damaged_lsn_ = listing_->damaged_lsn();
  listing_.reset();
  const uint64_t end_lsn = find_history_end(core_->store).lsn();
  const auto stored = open_stored();
  if (!stored) return stored.error();
  cold_directory_ = (*stored)->cold() ? (*stored)->cold()->describe() : "";
  Timeline records(core_, std::make_shared<Listing>(*stored, IndexFiles{}));
  const bool has_archive = (*stored)->archive() != nullptr;
  listing_ = std::make_shared<Listing>(
      *stored, has_archive ? open_index_files(directory_, records, proven_runs_) : IndexFiles{});
  const auto is_ahead = [&](const Extent& file) { return file.range.last > end_lsn; };
  const bool has_doubts = now_ns < changed_ns_ + kDoubtNs || listing_->index().has_undecided ||
                          !listing_->contents().unreadable.empty() ||
                          std::ranges::any_of((*stored)->files(), is_ahead);
  valid_until_ns_ = has_doubts ? now_ns + kDoubtNs : INT64_MAX;
  if (now_ns < changed_ns_ + kStampTickNs || (*stored)->is_provisional()) valid_until_ns_ = 0;
  return {};
}

Result<std::shared_ptr<const Listing>> Catalog::list() {
  const std::lock_guard lock(mutex_);
  directory_ = find_journal_directory(*core_);
  const Stamps stamps = read_stamps();
  const int64_t now_ns = base::monotonic_ns();
  used_ns_ = now_ns;
  if (std::exchange(stamps_, stamps) != stamps) {
    changed_ns_ = now_ns;
    valid_until_ns_ = 0;
  }
  if (!listing_ || listing_->failed_lsn() != 0 || now_ns >= valid_until_ns_)
    if (auto listed = list_again(now_ns); !listed) return listed.error();
  return listing_;
}

Result<std::shared_ptr<const Listing>> Catalog::list_afresh() {
  std::unique_lock lock(mutex_);
  valid_until_ns_ = 0;
  lock.unlock();
  return list();
}

void Catalog::close_if_idle() {
  const std::unique_lock lock(mutex_, std::try_to_lock);
  if (lock && base::monotonic_ns() > used_ns_ + kIdleCatalogNs) listing_.reset();
}

std::optional<uint64_t> Catalog::take_damaged_lsn() {
  const std::unique_lock lock(mutex_, std::try_to_lock);
  return lock ? std::exchange(damaged_lsn_, {}) : std::nullopt;
}

}  // namespace casbook::history
