// The records that a journal's directory has, in its archive and in its segments, each with the
// layout of the cells that it names. Only reads; the daemon may write and remove meanwhile.
#pragma once

#include "commit/store.h"
#include "history/archive_file.h"

namespace casbook::past {

// A file of the archive, or the journal's records between two resizes.
struct Stretch {
  Range range;  // the journal's last one has no end
  arena::FixedHeader layout;
  const ArchiveHeader* file = nullptr;
};

std::string archive_path(const std::string& journal_directory);
// Returns true also for a link that leads nowhere: such an archive fails, and is not skipped.
bool has_archive(const std::string& journal_directory);

class Stored {
 public:
  // Lists what is there up to `last`, which is committed; "": a book without a journal. Errors:
  // damaged; foreign_journal: a file of another book, or of a history that a restore gave up.
  static Result<std::unique_ptr<Stored>> open(const std::string& journal_directory, Position last);

  // Checks that each file of the archive up to `last` belongs to the history of `book`.
  // Errors: foreign_journal.
  Result<void> expect_history_of(const commit::Store& book, Position last) const;

  // Returns the stretch that has `lsn`, the archive's first; else the next one; else null.
  const Stretch* find(uint64_t lsn) const;
  // Passes on wanted records for as long as `stretch` has the next one. The journal may end before
  // its stretch.
  Result<void> read(const Stretch& stretch, Selection& wanted, const WordSink& sink) const;

  const std::vector<Stretch>& stretches() const { return stretches_; }
  const journal::Storage* archive() const { return archive_.get(); }
  uint64_t journal_id() const { return journal_id_; }

 private:
  Result<void> list_journal(Position last);

  std::unique_ptr<journal::Storage> journal_, archive_;
  uint64_t journal_id_ = 0;
  std::vector<ArchiveHeader> files_;
  std::vector<Stretch> stretches_;      // first those of `files_`
  std::vector<uint64_t> file_reaches_;  // the last LSN in each file and all files before it
};

// Returns the runs of LSNs that the ranges make together, in order.
std::vector<Range> join_ranges(std::vector<Range> ranges);

}  // namespace casbook::past
