#include "backup/history_copy.h"

#include <cerrno>
#include <cstring>

#include "backup/file_copy.h"
#include "base/assert.h"
#include "base/error.h"
#include "history/index/indexer.h"
#include "journal/entry_mending.h"
#include "journal/prefixed_storage.h"
#include "log/incarnations.h"
#include "log/terms.h"

namespace casbook::backup {

namespace {

constexpr size_t kFilesInMerge = 8;
// The result of a merge fits into one file.
constexpr uint64_t kMergeBytesMax = history::kArchiveRecordBytesMax / kFilesInMerge;
// Rewriting fewer records costs no less.
constexpr uint64_t kMergeBytesMin = 32 << 10;

ListedFile describe_for_merge(ListedFile file, const history::ArchiveHeader& header) {
  file.merge_bytes = header.record_bytes < kMergeBytesMax ? header.record_bytes : 0;
  file.layout_digest = journal::digest_cell_layout(header.layout);
  return file;
}

}  // namespace

Result<void> HistoryCopy::open_archive() {
  if (archive_) return {};
  auto archive = journal::DirectoryStorage::open(history::archive_path(directory_));
  if (!archive) return archive.error();
  archive_ = std::move(*archive);
  return {};
}

Result<void> HistoryCopy::fill(HistoryReader& from, history::Range wanted) {
  for (const history::Range& gap : find_missing_records(files_, wanted))
    if (auto filled = fill_gap(from, gap); !filled) return filled;
  if (places_.cold)
    if (auto synced = places_.cold->sync_directory(); !synced) return synced;
  return archive_ ? archive_->sync_directory() : Result<void>();
}

Result<void> HistoryCopy::salvage(HistoryReader& from, history::Range wanted) {
  for (const history::Range& gap : find_missing_records(files_, wanted)) {
    for (RecordCursor cursor{gap}; !cursor.rest.is_empty();) {
      const uint64_t lsn = cursor.rest.first;
      if (auto written = salvage_run(from, cursor); !written) return written;
      if (cursor.rest.first == lsn)
        cursor.rest.first = from.find_record_after(lsn).value_or(gap.last + 1);
    }
  }
  return archive_ ? archive_->sync_directory() : Result<void>();
}

// Writes the next records, for as long as they can be read and have one layout.
Result<void> HistoryCopy::salvage_run(HistoryReader& from, RecordCursor& cursor) {
  std::optional<arena::FixedHeader> layout;
  (void)!from.read_on(cursor, [&](auto, const arena::FixedHeader* first) {
    if (first) layout = *first;
    return false;
  });
  cursor.is_stopped = false;
  if (!layout) return {};
  if (auto opened = open_archive(); !opened) return opened;
  auto written = write(*layout, [&](const history::WordSink& sink) {
    (void)!from.read_on(cursor, [&](auto record, const arena::FixedHeader* own) {
      return own && own->checksum == layout->checksum && sink(record);
    });
    return Result<void>();
  });
  cursor.is_stopped = false;
  if (!written) return written.error();
  files_.merge(*written);
  return {};
}

Result<ListedFile> HistoryCopy::copy_whole(const history::Extent& extent) {
  const bool is_cold = places_.cold && extent.file->dates.max_ms < places_.cold_before_ms;
  journal::Storage& to = is_cold ? *places_.cold : *archive_;
  const std::string path = extent.storage->describe() + "/" + extent.name;
  if (places_.may_link && history::check_archive_file(*extent.storage, *extent.file) &&
      journal::DirectoryStorage::at("").link(path, to.describe() + "/" + extent.name))
    return ListedFile{.bytes = extent.file->file_bytes};
  return copy_archive_file(*extent.storage, *extent.file, to);
}

Result<void> HistoryCopy::fill_gap(HistoryReader& from, history::Range gap) {
  // The extents and the reader's retries bound this loop.
  while (!gap.is_empty()) {
    const auto found = from.find(gap.first);
    if (!found) return found.error();
    const history::Extent* const extent = *found;
    if (!extent || extent->range.first > gap.last) break;
    if (auto opened = open_archive(); !opened) return opened;
    const history::Range range = history::intersect(gap, extent->range);
    if (auto copied = copy(from, *extent, range); !copied) {
      const Error& error = copied.error();
      if (from.should_retry(error)) continue;
      if (!extent->fault && !journal::is_damage(error.code) && error.error_number != EIO)
        return copied;
      if (damage_) damage_ = copied;
    }
    gap.first = range.last + 1;
  }
  return {};
}

Result<void> HistoryCopy::copy(const HistoryReader& from, const history::Extent& extent,
                               history::Range range) {
  if (extent.fault) return *extent.fault;
  if (extent.file && extent.range == range) {
    if (book_ && log::Ancestry(*book_).excludes(extent.file->incarnation, extent.file->last))
      return base::error_of(Code::damaged, extent.name + " is not part of this book's history");
    const auto copied = copy_whole(extent);
    if (!copied) return copied.error();
    files_[kArchiveFolder + extent.name] = describe_for_merge(*copied, *extent.file);
    return {};
  }
  auto written = write(extent.layout, [&](const history::WordSink& sink) -> Result<void> {
    Position last;
    auto read = from.read(extent, range, [&](std::span<const uint64_t> record) {
      last = history::position_in(record);
      return sink(record);
    });
    // A follower's disk can still have entries that its log has replaced.
    if (read && book_ && !extent.file && last.value != 0 &&
        log::standing_of(*book_, last) == log::Standing::undone)
      return base::error_of(Code::undone, "the journal has records that the cluster has replaced");
    return read;
  });
  if (!written) return written.error();
  files_.merge(*written);
  return {};
}

Result<FileList> HistoryCopy::write(const arena::FixedHeader& layout, const ReadRecords& read) {
  CASBOOK_ASSERT(archive_ != nullptr);
  journal::PrefixedStorage unfinished(*archive_, kUnfinishedPrefix);
  const auto leftovers = unfinished.list();
  if (!leftovers) return leftovers.error();
  for (const std::string& name : *leftovers)
    if (auto removed = unfinished.remove(name); !removed) return removed.error();
  history::ArchiveWriter writer(unfinished, layout, [this](Position last) {
    return book_ ? log::Ancestry(*book_).incarnation_of(last) : 0;
  });
  Result<void> added;
  auto done = read([&](std::span<const uint64_t> record) {
    if (added) added = writer.add(record);
    return static_cast<bool>(added);
  });
  if (done) done = added ? writer.finish() : added;
  return done ? name_written_files(unfinished) : done.error();
}

Result<FileList> HistoryCopy::name_written_files(const journal::Storage& unfinished) {
  const auto headers = history::list_archive(unfinished);
  if (!headers) return headers.error();
  FileList written;
  for (const history::ArchiveHeader& header : *headers) {
    const std::string name = header.name();
    const std::string path = kArchiveFolder + name;
    // A merge reproduces an input that is full, and a listed file must never be replaced.
    if (files_.contains(path)) {
      written[path] = {.bytes = files_[path].bytes, .checksum = files_[path].checksum};
      continue;
    }
    const auto measured = measure_file(unfinished, name);
    if (!measured) return measured.error();
    if (auto named = archive_->rename(kUnfinishedPrefix + name, name); !named) return named.error();
    written[path] = describe_for_merge(*measured, header);
  }
  return written;
}

Result<void> HistoryCopy::merge(std::span<const std::string> names) {
  if (auto opened = open_archive(); !opened) return opened;
  std::vector<history::ArchiveHeader> inputs;
  for (const std::string& name : names) {
    const auto header = history::read_archive_header(*archive_, name);
    if (!header) return header.error();
    inputs.push_back(*header);
  }
  auto written = write(inputs.front().layout, [&](const history::WordSink& sink) -> Result<void> {
    for (const history::ArchiveHeader& input : inputs)
      if (auto read = history::read_archive_file(*archive_, input, input.records(), sink); !read)
        return read;
    return {};
  });
  if (!written) return written.error();
  if (auto synced = archive_->sync_directory(); !synced) return synced;
  for (const std::string& name : names) files_.erase(kArchiveFolder + name);
  files_.merge(*written);
  return {};
}

Result<void> HistoryCopy::merge_small_files() {
  for (size_t count = SIZE_MAX; files_.size() < count;) {
    count = files_.size();
    std::vector<std::string> names;
    std::vector<history::MergeCandidate> candidates;
    uint64_t next_lsn = 0;
    uint64_t layout_digest = 0;
    for (const auto& [path, file] : files_) {
      const auto records = records_in(path);
      if (!records || file.merge_bytes == 0) continue;
      names.push_back(path.substr(std::strlen(kArchiveFolder)));
      candidates.push_back(
          {.size = std::max(file.merge_bytes, kMergeBytesMin),
           .is_apart = records->first != next_lsn || file.layout_digest != layout_digest});
      next_lsn = records->last + 1;
      layout_digest = file.layout_digest;
    }
    const history::MergeChoice choice = history::choose_merge(candidates, kFilesInMerge);
    if (choice.count == 0) break;
    if (auto merged = merge(std::span(names).subspan(choice.first, choice.count)); !merged)
      return merged;
  }
  return {};
}

}  // namespace casbook::backup
