// Reads the records in a journal's archive and segments, each with the layout of its cells. The
// daemon may write and remove files at the same time.
#pragma once

#include <deque>
#include <map>
#include <mutex>

#include "commit/store.h"
#include "history/archive_file.h"
#include "history/journal_layouts.h"
#include "history/retention.h"

namespace casbook::history {

class ArchiveReader;

// A file of the archive, or the journal's records between two resizes.
struct Extent {
  Range range;  // the journal's last one has no end
  arena::FixedHeader layout{};
  const ArchiveHeader* file = nullptr;
  // These two locate a file of the archive, even one that has a fault.
  const journal::Storage* storage = nullptr;
  std::string name{};
  // Says why these records cannot be read. There is then neither a layout nor a `file`.
  std::optional<Error> fault{};
};

// What one listing leaves for the next, so that it need not be read again. It is valid for one
// file of a book, and so not across a resize.
struct ListingCache {
  std::map<std::string, ArchiveHeader> headers;  // by path
  std::optional<JournalLayouts> layouts;
};

std::string archive_path(const std::string& journal_directory);
// Returns true also for a link that leads nowhere: such an archive fails, and is not skipped.
bool has_archive(const std::string& journal_directory);

class StoredRecords {
 public:
  // Lists what is there up to `last`, which is committed. The directory is "" for a book without a
  // journal. Errors: io_error; foreign_journal for a file of another book, or of a history that a
  // restore gave up.
  static Result<std::unique_ptr<StoredRecords>> open(const std::string& journal_directory,
                                                     Position last, ListingCache* cache = nullptr);

  // Checks that each file of the archive up to `last` belongs to the history of `book`.
  // Errors: foreign_journal.
  Result<void> expect_history_of(const commit::Store& book, Position last) const;

  // Returns an extent that has `lsn`, or else the next one, or null. It prefers one without a
  // fault, and among those a file of the archive.
  const Extent* find(uint64_t lsn) const;
  // Passes on wanted records for as long as `extent` has the next one. The journal may end before
  // its extent.
  Result<void> read(const Extent& extent, Selection& wanted, const WordSink& sink) const;

  const std::vector<Extent>& extents() const { return extents_; }
  const journal::Storage* archive() const { return archive_.get(); }
  // Returns the directory of old files, or null.
  const journal::Storage* cold() const { return cold_.get(); }
  // Returns why that directory could not be listed.
  const Result<void>& cold_state() const { return cold_state_; }
  uint64_t journal_id() const { return segments_.empty() ? 0 : segments_[0].header.journal_id; }
  const Retention& retention() const { return retention_; }
  uint64_t dropped_lsn() const { return retention_.dropped_lsn; }
  // Returns whether the layouts may be wrong for records after those that were asked for.
  bool is_provisional() const { return is_provisional_; }
  // Returns the extents that have a `file`, in the order of their first records.
  std::span<const Extent> files() const { return std::span(extents_).first(file_reaches_.size()); }
  // Returns the first LSN from `lsn` on that is in none of files().
  uint64_t find_unarchived(uint64_t lsn) const;
  // Returns the records up to `last_lsn` that are neither in an extent nor dropped.
  std::vector<Range> list_gaps(uint64_t last_lsn) const;

 private:
  Result<void> list(Position last, ListingCache& cache);
  Result<void> list_files(const journal::Storage& storage, const ListingCache& cache);
  Result<void> list_cold_files(const ListingCache& cache);
  void sort_files();
  Result<void> expect_one_history(std::span<const LayoutPoint> checkpoints) const;
  void add_resized_journal(Position last, std::vector<LayoutPoint> layout_points,
                           ListingCache& cache);
  Result<std::shared_ptr<ArchiveReader>> find_reader(const Extent& extent) const;

  std::unique_ptr<journal::Storage> journal_;
  std::unique_ptr<journal::Storage> archive_;
  std::unique_ptr<journal::Storage> cold_;
  Result<void> cold_state_;
  Retention retention_;
  bool is_provisional_ = false;
  std::vector<journal::Segment> segments_;
  std::map<std::string, ArchiveHeader> headers_;  // by path
  std::vector<Extent> extents_;                   // begins with files()
  std::vector<uint64_t> file_reaches_;  // the last LSN in each file and all files before it
  mutable std::mutex readers_mutex_;
  // The newest readers, by their headers in `headers_`. They keep no file open.
  mutable std::deque<std::pair<const ArchiveHeader*, std::shared_ptr<ArchiveReader>>> readers_;
};

// Returns the runs of LSNs that the ranges make together, in order.
std::vector<Range> join_ranges(std::vector<Range> ranges);

}  // namespace casbook::history
