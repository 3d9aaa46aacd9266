// The archive of a journal: the directory `archive` in it. No record leaves the journal before the
// archive has it. A journal that is not converted may have no archive. Everything here blocks.
#pragma once

#include "history/stored_records.h"

namespace casbook::history {

// Creates the directory if it is missing.
Result<void> ensure_archive(const std::string& journal_directory);

// Records it as dropped history if the journal lacks the book's first records, so that readers do
// not wait for them. Errors: those of StoredRecords::open(), also for the cold directory.
Result<void> drop_missing_beginning(const std::string& journal_directory, Position last);

// Begins the name of a finished file that is not a part of the archive yet.
constexpr const char* kPendingPrefix = "pending.";

struct ArchiveUpdate {
  std::function<bool()> must_stop{};
  ListingCache* cache = nullptr;
  // Files that were written from this journal, in order. Those that fit are only renamed.
  std::span<const ArchiveHeader> pending{};
};
// Archives the journal's records up to `last`, which is committed and on this disk. The caller
// holds the journal's lock. Errors: those of StoredRecords::open() and of the disk; wait_cancelled.
Result<void> update_archive(const std::string& journal_directory, const commit::Store& book,
                            Position last, const ArchiveUpdate& update = {});
// Archives the records before `end_lsn` that only the ring has, because they are older than the
// journal. Records that the ring has lost are skipped. The caller holds the journal's lock.
Result<void> archive_ring(const std::string& journal_directory, const commit::Store& book,
                          uint64_t end_lsn);

// Changes a record whose cells have that layout. The record keeps its LSN.
using RewriteRecord = std::function<void(const arena::FixedHeader& layout, log::Record& record)>;
// Gives `to` an archive with the rewritten form of all records that `from` has up to `last`. If
// `from` has no archive, the records before its first one count as dropped.
Result<void> rewrite_history(const std::string& from, const std::string& to, Position last,
                             const RewriteRecord& rewrite);

struct ArchiveReport {
  uint64_t files = 0, bytes = 0, record_bytes = 0, records = 0;
  uint64_t dropped_lsn = 0;
  std::vector<Range> gaps{};  // that neither archive nor journal has
};
// Reads and checks the whole archive. `last` is the end of the journal.
Result<ArchiveReport> verify_archive(const std::string& journal_directory, Position last);

}  // namespace casbook::history
