// The parts of `casbook restore --replace`.
#pragma once

#include <functional>
#include <string>

#include "backup/restore_source.h"
#include "journal/witness_file.h"
#include "maintenance/host/config.h"
#include "shared/output.h"

namespace casbook::cli {

// The history that `restore --replace` sets aside: the old journal, and the book in memory.
//
// If the journal's disk has failed, the record ring has the only copy of the latest records. They
// are saved beside the journal before the book is removed from memory. If the restore is then
// interrupted, the next attempt finds them there.
class FormerHistory {
 public:
  explicit FormerHistory(const daemon::Config& config) : config_(config) {}
  // Removes the saved records, unless keep_memory() has named them or the next attempt needs them.
  ~FormerHistory();
  FormerHistory(const FormerHistory&) = delete;
  FormerHistory& operator=(const FormerHistory&) = delete;

  // Opens the old journal, and saves the ring if it has further records. With `is_continued`, it
  // adds to the source those of the two that have its history. Precondition: no daemon serves the
  // book.
  Result<void> open(backup::RestoreSource& from, bool is_continued);
  // Returns the error `damaged` if the host's witness knows of records that are left nowhere.
  Result<void> expect_witnessed(const backup::RestoreSource& from) const;
  // Returns whether the source is this history after `casbook journal renumber`.
  bool is_renumbered() const { return is_renumbered_; }
  // Returns the last term that this history may have used.
  uint64_t promised_term() const;

  struct Loss {
    history::Range records;
    Position after;  // the last commit that the source has too, or {} if none is known
    // The first change by a user among the records, unless it cannot be read.
    std::optional<backup::RecordMark> first_change;
  };
  // Returns what a book that is restored up to that LSN lacks, unless a user has changed nothing.
  std::optional<Loss> find_loss(const backup::RestoreSource& from, uint64_t restored_lsn) const;
  // Keeps the saved records for good, and returns their directory, or "" if there are none.
  std::string keep_memory();
  // Says that the restored book has all saved records.
  void release_memory() { is_memory_needed_ = false; }

 private:
  struct Part {
    std::unique_ptr<backup::RestoreSource> remains;
    bool is_added = false;
  };

  Result<void> save_memory(const backup::RestoreSource* journal);
  Result<void> read_witness(const backup::RestoreSource& from);

  const daemon::Config& config_;
  std::vector<Part> parts_;
  journal::Witnessed witnessed_;
  std::string saved_memory_;
  bool is_memory_needed_ = true;
  bool is_renumbered_ = false;
};

// Puts a restored journal in the place of a stopped book's journal, which is kept beside it.
//
// The two directories are exchanged in one step where the file system can do that. After a crash, a
// daemon therefore finds either the old book or the restored one.
//
// Calls `restore` with a directory to fill, removes the book from memory, and exchanges the
// journals. Returns the new path of the old journal, or "" if there was none.
// Errors: already_served, bad_argument, any error of `restore` or of the disk.
Result<std::string> swap_journal(const daemon::Config& config,
                                 const std::function<Result<void>(const std::string&)>& restore);

}  // namespace casbook::cli
