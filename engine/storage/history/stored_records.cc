#include "history/stored_records.h"

#include <algorithm>

#include "base/assert.h"
#include "base/error.h"
#include "history/archive_reader.h"
#include "journal/checkpoint.h"
#include "journal/directory_storage.h"
#include "journal/state_file.h"
#include "log/incarnations.h"
#include "log/terms.h"

namespace casbook::history {

namespace {

constexpr const char* kArchiveName = "archive";

// Terms never fall along one history.
bool is_of_same_history(Position a, Position b) {
  if (a.lsn() == b.lsn()) return a == b;
  return a.lsn() < b.lsn() ? a.term() <= b.term() : b.term() <= a.term();
}

// The daemon removes a file only when its records are elsewhere, so the listing is then repeated.
template <class T>
bool has_vanished(const Result<T>& result) {
  return !result && result.error().code == Code::book_missing;
}

// A listing can miss both a merge's inputs and its result, so it is trusted only if it repeats.
Result<std::vector<std::string>> list_steady_names(const journal::Storage& storage) {
  auto names = storage.list();
  const auto again = storage.list();
  if (!names || !again) return names ? again : names;
  for (const std::string& name : *again)
    if (!std::ranges::binary_search(*names, name) && parse_archive_name(name))
      return base::error_of(Code::book_missing, storage.describe() + " keeps changing");
  return names;
}

Result<bool> is_of_single_host(const journal::Storage& storage) {
  const auto state = journal::read_state(storage);
  if (!state && !has_vanished(state)) return state.error();
  return state && state->cluster == 0;
}

Error describe_foreign(const Extent& file, const std::string& what) {
  return base::error_of(Code::foreign_journal, file.storage->describe() + "/" + file.name + " " +
                                                   what + ". Move it out of the archive");
}

}  // namespace

std::string archive_path(const std::string& journal_directory) {
  return journal_directory + "/" + kArchiveName;
}

bool has_archive(const std::string& journal_directory) {
  return !journal::DirectoryStorage::at(journal_directory).lacks(kArchiveName);
}

Result<std::unique_ptr<StoredRecords>> StoredRecords::open(const std::string& journal_directory,
                                                           Position last, ListingCache* cache) {
  constexpr uint32_t kListTriesMax = 100;
  ListingCache own_cache;
  for (uint32_t tries = 1;; ++tries) {
    auto stored = std::make_unique<StoredRecords>();
    if (journal_directory.empty()) return stored;
    auto storage = journal::DirectoryStorage::observe(journal_directory);
    if (!storage) return base::error_of(Code::io_error, storage.error().detail);
    stored->journal_ = std::move(*storage);
    if (has_archive(journal_directory)) {
      auto archive = journal::DirectoryStorage::observe(archive_path(journal_directory));
      if (!archive) return base::error_of(Code::io_error, archive.error().detail);
      stored->archive_ = std::move(*archive);
    }
    const auto listed = stored->list(last, cache ? *cache : own_cache);
    if (listed) return stored;
    if (!has_vanished(listed) || tries == kListTriesMax) return listed.error();
  }
}

Result<void> StoredRecords::list_files(const journal::Storage& storage, const ListingCache& cache) {
  const auto names = list_steady_names(storage);
  if (!names) return names.error();
  if (&storage == archive_.get()) retention_ = find_retention(*names);
  bool is_outdated = false;
  for (const std::string& name : *names) {
    const auto bounds = parse_archive_name(name);
    if (!bounds) continue;
    const std::string path = storage.describe() + "/" + name;
    const auto known = cache.headers.find(path);
    const auto header =
        known == cache.headers.end() ? read_archive_header(storage, name) : known->second;
    Extent extent{
        .range = {bounds->first.lsn(), bounds->last.lsn()}, .storage = &storage, .name = name};
    if (header) {
      extent.layout = header->layout;
      extent.file = &headers_.emplace(path, *header).first->second;
    } else {
      extent.fault = header.error();
      is_outdated |= has_vanished(header);
    }
    extents_.push_back(std::move(extent));
  }
  if (is_outdated)
    return base::error_of(Code::book_missing, storage.describe() + " keeps changing");
  return {};
}

Result<void> StoredRecords::list_cold_files(const ListingCache& cache) {
  const auto path = read_cold_path(journal_->describe());
  if (!path) return path.error();
  if (path->empty()) return {};
  cold_ = std::make_unique<journal::DirectoryStorage>(journal::DirectoryStorage::at(*path));
  if (!journal::DirectoryStorage::at(*path).lacks(".")) return list_files(*cold_, cache);
  return base::error_of(Code::io_error, "the cold directory " + *path +
                                            " is missing. Mount its disk, or create it empty if "
                                            "its files are lost");
}

// A merged file comes before its inputs, and a cold file before its original.
void StoredRecords::sort_files() {
  std::ranges::sort(extents_, {}, [this](const Extent& one) {
    return std::tuple(!one.file, one.range.first, ~one.range.last, one.storage != cold_.get());
  });
  uint64_t reach = 0;
  for (const Extent& extent : extents_) {
    reach = std::max(reach, extent.range.last);
    if (extent.file) file_reaches_.push_back(reach);
  }
}

// Refuses a file that contradicts a checkpoint or the next file.
Result<void> StoredRecords::expect_one_history(std::span<const LayoutPoint> checkpoints) const {
  const std::string what = "belongs to another book, or has records that a restore discarded";
  for (const Extent& extent : files()) {
    for (const LayoutPoint& checkpoint : checkpoints)
      if (extent.layout.geometry.hash_seed != checkpoint.layout.geometry.hash_seed ||
          !is_of_same_history(extent.file->last, checkpoint.position))
        return describe_foreign(extent, what);
  }
  for (size_t i = 1; i < files().size(); ++i)
    if (!is_of_same_history(files()[i - 1].file->last, files()[i].file->first))
      return describe_foreign(files()[i - 1], what);
  return {};
}

// Leaves out what is archived, because finding the layouts takes a scan.
void StoredRecords::add_resized_journal(Position last, std::vector<LayoutPoint> layout_points,
                                        ListingCache& cache) {
  const Range rest{find_unarchived(segments_.front().header.next_lsn), UINT64_MAX};
  const bool is_cached = cache.layouts && cache.layouts->searched.first <= rest.first;
  bool may_be_kept = true;
  if (!is_cached) {
    const auto is_ahead = [&](const LayoutPoint& mark) { return mark.position.lsn() > last.lsn(); };
    for (const Extent& extent : files())
      layout_points.push_back({extent.file->last, extent.layout});
    may_be_kept = std::erase_if(layout_points, is_ahead) == 0;
    cache.layouts =
        find_journal_layouts(*journal_, segments_, {rest.first, last.lsn()}, layout_points);
    may_be_kept &= cache.layouts->searched.last >= last.lsn() && !cache.layouts->parts.empty() &&
                   cache.layouts->parts.back().range.last == UINT64_MAX;
  }
  const JournalLayouts& layouts = *cache.layouts;
  for (const JournalLayouts::Part& part : layouts.parts)
    if (const Range range = intersect(part.range, rest); !range.is_empty())
      extents_.push_back({range, part.layout});
  if (!layouts.failure)
    extents_.push_back(
        {.range = {layouts.searched.last + 1, UINT64_MAX}, .fault = layouts.failure.error()});
  is_provisional_ = !may_be_kept;
  if (is_provisional_) cache.layouts.reset();
}

// Records move from the segments to the archive, and then to the cold directory. A listing in that
// order misses none.
Result<void> StoredRecords::list(Position last, ListingCache& cache) {
  const auto segments = journal::list_segments(*journal_, 0);
  if (has_vanished(segments)) return segments.error();
  if (segments) segments_ = *segments;
  const auto checkpoints = journal::list_checkpoints(*journal_);
  if (!checkpoints) return checkpoints.error();
  auto hot = archive_ ? list_files(*archive_, cache) : Result<void>();
  if (archive_ && hot) cold_state_ = list_cold_files(cache);
  if (!hot || has_vanished(cold_state_)) {
    cache.headers.merge(headers_);
    return hot ? cold_state_ : hot;
  }
  sort_files();
  std::vector<LayoutPoint> layout_points;
  bool may_have_orders = false;
  Result<void> header_fault;
  for (const std::string& name : *checkpoints) {
    const auto header = journal::read_checkpoint_header(*journal_, name);
    if (has_vanished(header)) return header.error();
    if (!header) header_fault = header.error();
    may_have_orders |= !header || header->shape.is_resized();
    if (header) layout_points.push_back({{header->position}, header->shape.header});
  }
  // A single host begins new segments at a resize, and logs no order.
  const auto is_single = may_have_orders ? is_of_single_host(*journal_) : Result(false);
  if (is_single && *is_single) may_have_orders = false;
  cache.headers.clear();
  if (auto one = expect_one_history(layout_points); !one) return one;
  cache.headers = headers_;
  const uint64_t archived_lsn = file_reaches_.empty() ? 0 : file_reaches_.back();
  if (!segments)
    extents_.push_back({.range = {archived_lsn + 1, UINT64_MAX}, .fault = segments.error()});
  else if (may_have_orders && layout_points.empty())
    // The archive alone may end with the layout from before such a resize.
    extents_.push_back({.range = {archived_lsn + 1, UINT64_MAX}, .fault = header_fault.error()});
  else if (!is_single)
    // Searching a single host's segments for orders could give them that outdated layout too.
    extents_.push_back({.range = {archived_lsn + 1, UINT64_MAX}, .fault = is_single.error()});
  else if (may_have_orders && !segments_.empty())
    add_resized_journal(last, std::move(layout_points), cache);
  else if (!segments_.empty())
    extents_.push_back(
        {{segments_[0].header.next_lsn, UINT64_MAX}, segments_[0].header.shape.header});
  // Any gap may be in the directory that cannot be read.
  if (!cold_state_)
    for (const Range& gap : list_gaps(last.lsn()))
      extents_.push_back({.range = gap, .fault = cold_state_.error()});
  return {};
}

std::vector<Range> StoredRecords::list_gaps(uint64_t last_lsn) const {
  std::vector<Range> ranges{{last_lsn + 1, UINT64_MAX}};
  for (const Extent& extent : extents_) ranges.push_back(extent.range);
  std::vector<Range> gaps;
  uint64_t reach = dropped_lsn();
  for (const Range& run : join_ranges(std::move(ranges))) {
    if (run.first > reach + 1) gaps.push_back({reach + 1, run.first - 1});
    reach = std::max(reach, run.last);
  }
  return gaps;
}

uint64_t StoredRecords::find_unarchived(uint64_t lsn) const {
  for (const Extent& file : files())
    if (file.range.has(lsn)) lsn = file.range.last + 1;
  return lsn;
}

Result<void> StoredRecords::expect_history_of(const commit::Store& book, Position last) const {
  const log::Ancestry ancestry(book);
  for (const Extent& extent : files()) {
    const ArchiveHeader& file = *extent.file;
    // A follower may have been given files that are ahead of its book.
    const bool is_reached = file.last.lsn() <= last.lsn();
    if (file.layout.geometry.hash_seed != book.mapping().geometry().hash_seed ||
        ancestry.excludes(is_reached || !book.is_replicated() ? file.incarnation : 0, file.last) ||
        (file.last.term() < last.term() &&
         log::standing_of(book, file.last) == log::Standing::undone))
      return describe_foreign(extent, "has records that are not in this book's history");
  }
  return {};
}

const Extent* StoredRecords::find(uint64_t lsn) const {
  // Files are in the order of their first records, and may overlap.
  const auto file =
      static_cast<size_t>(std::ranges::lower_bound(file_reaches_, lsn) - file_reaches_.begin());
  const auto rank = [lsn](const Extent& extent) {
    return std::pair(std::max(extent.range.first, lsn), extent.fault.has_value());
  };
  const Extent* best = file < files().size() ? &extents_[file] : nullptr;
  for (const Extent& extent : std::span(extents_).subspan(files().size()))
    if (extent.range.last >= lsn && (!best || rank(extent) < rank(*best))) best = &extent;
  return best;
}

Result<std::shared_ptr<ArchiveReader>> StoredRecords::find_reader(const Extent& extent) const {
  constexpr size_t kReadersMax = 8;  // The directories of one take up to 1.3 MiB.
  std::unique_lock lock(readers_mutex_);
  for (const auto& [header, reader] : readers_)
    if (header == extent.file) return reader;
  lock.unlock();
  auto reader = ArchiveReader::open(*extent.storage, extent.file->name(), *extent.file,
                                    ArchiveReader::Purpose::lookups);
  if (!reader) return reader;
  lock.lock();
  if (readers_.size() == kReadersMax) readers_.pop_front();
  readers_.emplace_back(extent.file, *reader);
  return reader;
}

Result<void> StoredRecords::read(const Extent& extent, Selection& wanted,
                                 const WordSink& sink) const {
  if (!wanted.has_next_in(extent.range)) return {};
  CASBOOK_ASSERT(!extent.file || (extent.storage && !extent.fault));
  if (extent.fault) return *extent.fault;
  if (extent.file) {
    const auto reader = find_reader(extent);
    return reader ? (*reader)->read(wanted, sink) : reader.error();
  }
  journal::EntryReader reader = read_entries_from(*journal_, segments_, wanted.next());
  const auto offsets = journal::EntryOffsets::share(journal_->describe());
  // Never uses the entry behind the last wanted record, which may be half written.
  while (wanted.has_next_in(extent.range)) {
    if (auto jumped = reader.try_jump(offsets->find(wanted.next()), wanted.next()); !jumped)
      return jumped;
    if (auto skipped = reader.skip_to(wanted.next()); !skipped) return skipped;
    const auto entry = reader.next();
    if (!entry) return entry.error();
    if (!*entry) break;
    const journal::EntryHeader& header = (*entry)->header;
    if (header.count == 0) continue;
    const Range lsns{header.first_lsn, header.first_lsn + header.count - 1};
    const BodyEnd end = read_body((*entry)->body, lsns, wanted, sink);
    if (end == BodyEnd::stopped) break;
    if (end == BodyEnd::malformed)
      return base::error_of(Code::damaged, journal_->describe() + ": the records of entry " +
                                               std::to_string(header.index) + " are malformed");
  }
  return {};
}

std::vector<Range> join_ranges(std::vector<Range> ranges) {
  std::ranges::sort(ranges, {}, &Range::first);
  std::vector<Range> runs;
  for (const Range& range : ranges) {
    if (runs.empty() || range.first - 1 > runs.back().last) runs.push_back(range);
    runs.back().last = std::max(runs.back().last, range.last);
  }
  return runs;
}

}  // namespace casbook::history
