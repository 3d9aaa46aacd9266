#include "history/archive.h"

#include <algorithm>
#include <set>

#include "base/error.h"
#include "history/retention.h"
#include "journal/directory_storage.h"
#include "log/incarnations.h"
#include "log/log_reader.h"

namespace casbook::history {

namespace {

ArchiveWriter::IncarnationOf find_incarnations_in(const commit::Store& book) {
  return [ancestry = log::Ancestry(book)](Position last) { return ancestry.incarnation_of(last); };
}

class ArchiveFiller {
 public:
  // Without a `book`, only files that are copied whole keep their incarnation.
  ArchiveFiller(const StoredRecords& from, journal::Storage& to, const commit::Store* book,
                std::function<bool()> must_stop, RewriteRecord rewrite = {})
      : from_(from),
        to_(to),
        book_(book),
        must_stop_(std::move(must_stop)),
        rewrite_(std::move(rewrite)) {}

  Result<void> fill(uint64_t last_lsn, std::span<const ArchiveHeader> pending = {}) {
    const bool is_own = from_.archive() && from_.archive()->describe() == to_.describe();
    // Progress: each round passes an extent.
    for (uint64_t next = from_.dropped_lsn() + 1; next <= last_lsn;) {
      const Extent* const extent = from_.find(next);
      if (!extent || extent->range.first > last_lsn) break;
      const Range range{std::max(next, extent->range.first),
                        std::min(last_lsn, extent->range.last)};
      next = range.last + 1;
      if (extent->file && is_own) continue;
      // Damage in the archive must not keep the journal's records out of it.
      if (extent->fault && is_own && extent->range.last != UINT64_MAX) continue;
      if (extent->fault) return *extent->fault;
      if (auto written = write_or_rename(*extent, range, pending); !written) return written;
    }
    // This also covers a file whose writer died after renaming it and before syncing.
    return to_.sync_directory();
  }

 private:
  Result<void> write_or_rename(const Extent& extent, Range rest,
                               std::span<const ArchiveHeader> pending) const {
    for (const ArchiveHeader& file : pending) {
      if (!rest.has(file.records()) ||
          journal::digest_cell_layout(file.layout) != journal::digest_cell_layout(extent.layout))
        continue;
      if (auto written = write(extent, {rest.first, file.first.lsn() - 1}); !written)
        return written;
      const auto renamed = to_.rename(kPendingPrefix + file.name(), file.name());
      rest.first = renamed ? file.last.lsn() + 1 : file.first.lsn();
    }
    return write(extent, rest);
  }

  Result<void> write(const Extent& extent, Range range) const {
    if (range.is_empty()) return {};
    constexpr uint64_t kRecordsBetweenChecks = 4096;
    const auto as_in_file = [file = extent.file](Position last) -> uint64_t {
      return file && file->last.lsn() == last.lsn() ? file->incarnation : 0;
    };
    ArchiveWriter writer(to_, extent.layout, book_ ? find_incarnations_in(*book_) : as_in_file);
    Result<void> added;
    uint64_t next = range.first;
    Selection wanted(range);
    auto read = from_.read(extent, wanted, [&](std::span<const uint64_t> record) {
      const bool is_stopped = ++next % kRecordsBetweenChecks == 0 && must_stop_ && must_stop_();
      if (rewrite_) record = rewrite_record(extent, record);
      added = is_stopped ? Result<void>(Code::wait_cancelled) : writer.add(record);
      return static_cast<bool>(added);
    });
    if (!read) return read;
    if (!added) return added;
    if (next <= range.last)
      return base::error_of(Code::damaged, "the journal ends before LSN " + std::to_string(next));
    return writer.finish();
  }

  std::span<const uint64_t> rewrite_record(const Extent& extent,
                                           std::span<const uint64_t> words) const {
    log::unpack(words, *unpacked_);
    rewrite_(extent.layout, *unpacked_);
    log::encode(log::image_of(*unpacked_), *rewritten_);
    return rewritten_->span();
  }

  const StoredRecords& from_;
  journal::Storage& to_;
  const commit::Store* const book_;
  const std::function<bool()> must_stop_;
  const RewriteRecord rewrite_;
  const std::unique_ptr<log::Record> unpacked_ = std::make_unique<log::Record>();
  const std::unique_ptr<log::EncodedRecord> rewritten_ = std::make_unique<log::EncodedRecord>();
};

// Skips the files in `verified`, and adds the others.
Result<ArchiveReport> verify_extents(const StoredRecords& stored, std::set<std::string>& verified) {
  ArchiveReport report{.dropped_lsn = stored.dropped_lsn()};
  std::vector<Range> archived;
  uint64_t last_start = 0;
  for (const Extent& extent : stored.extents()) {
    if (extent.fault) return *extent.fault;
    last_start = std::max(last_start, extent.range.first);
    if (!extent.file) continue;
    if (verified.insert(extent.storage->describe() + "/" + extent.name).second)
      if (auto whole = verify_archive_file(*extent.storage, *extent.file); !whole)
        return whole.error();
    archived.push_back(extent.range);
    ++report.files;
    report.bytes += extent.file->file_bytes;
    report.record_bytes += extent.file->record_bytes;
  }
  for (const Range& run : join_ranges(archived)) report.records += run.count();
  report.gaps = stored.list_gaps(last_start);
  return report;
}

}  // namespace

Result<void> ensure_archive(const std::string& journal_directory) {
  // An archive that is out of order, such as a link to an unmounted disk, must not stop a start.
  if (has_archive(journal_directory)) return {};
  const auto archive = journal::DirectoryStorage::open(archive_path(journal_directory));
  return archive ? Result<void>() : archive.error();
}

Result<void> drop_missing_beginning(const std::string& journal_directory, Position last) {
  const auto stored = StoredRecords::open(journal_directory, last);
  if (!stored) return stored.error();
  if (!(*stored)->cold_state()) return (*stored)->cold_state();
  const std::vector<Range> gaps = (*stored)->list_gaps(last.lsn());
  if (gaps.empty() || gaps.front().first != (*stored)->dropped_lsn() + 1) return {};
  if (auto made = ensure_archive(journal_directory); !made) return made;
  return mark_dropped(journal_directory, {gaps.front().last});
}

Result<void> update_archive(const std::string& journal_directory, const commit::Store& book,
                            Position last, const ArchiveUpdate& update) {
  const auto stored = StoredRecords::open(journal_directory, last, update.cache);
  if (!stored) return stored.error();
  const auto archive = journal::DirectoryStorage::open(archive_path(journal_directory));
  if (!archive) return archive.error();
  if (auto own = (*stored)->expect_history_of(book, last); !own) return own;
  return ArchiveFiller(**stored, **archive, &book, update.must_stop)
      .fill(last.lsn(), update.pending);
}

Result<void> archive_ring(const std::string& journal_directory, const commit::Store& book,
                          uint64_t end_lsn) {
  const auto stored = StoredRecords::open(journal_directory, log::last_position(book));
  if (!stored) return stored.error();
  const auto archive = journal::DirectoryStorage::open(archive_path(journal_directory));
  if (!archive) return archive.error();
  ArchiveWriter writer(**archive, book.mapping().header(), find_incarnations_in(book));
  const auto record = std::make_unique<log::EncodedRecord>();
  for (uint64_t lsn = std::max(log::log_floor(book), commit::kFirstLsn); lsn < end_lsn; ++lsn) {
    const Extent* const extent = (*stored)->find(lsn);
    const bool is_stored = extent && extent->range.has(lsn);
    if (is_stored || log::fetch_encoded(book, lsn, *record) != log::Fetch::got) {
      // A file has no gaps, so the next record begins another.
      if (auto finished = writer.finish(); !finished) return finished;
    } else if (auto added = writer.add(record->span()); !added) {
      return added;
    }
  }
  return writer.finish();
}

Result<void> rewrite_history(const std::string& from, const std::string& to, Position last,
                             const RewriteRecord& rewrite) {
  const auto stored = StoredRecords::open(from, last);
  if (!stored) return stored.error();
  Retention retention = (*stored)->retention();
  if (!has_archive(from)) {
    const Extent* const first = (*stored)->find(commit::kFirstLsn);
    retention.dropped_lsn = first ? std::min(first->range.first - 1, last.lsn()) : last.lsn();
  }
  const auto archive = journal::DirectoryStorage::open(archive_path(to));
  if (!archive) return archive.error();
  if (auto marked = mark_dropped(to, retention); !marked) return marked;
  return ArchiveFiller(**stored, **archive, nullptr, {}, rewrite).fill(last.lsn());
}

Result<ArchiveReport> verify_archive(const std::string& journal_directory, Position last) {
  const auto beginnings = list_beginnings(journal_directory);
  if (!beginnings) return beginnings.error();
  const auto archive = journal::DirectoryStorage::at(archive_path(journal_directory));
  for (const std::string& name : *beginnings)
    if (const auto sound = journal::verify_checkpoint(archive, name); !sound) return sound.error();
  std::set<std::string> verified;
  // Each further round follows a merge or a move by the daemon.
  for (ListingCache cache;;) {
    const auto stored = StoredRecords::open(journal_directory, last, &cache);
    if (!stored) return stored.error();
    auto report = verify_extents(**stored, verified);
    if (report || report.error().code != Code::book_missing) return report;
  }
}

}  // namespace casbook::history
