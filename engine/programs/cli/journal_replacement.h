// The parts of `casbook restore --replace`.
#pragma once

#include <functional>
#include <string>

#include "backup/restore_source.h"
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
  // Removes the saved records, unless report() has named them or the next attempt needs them.
  ~FormerHistory();
  FormerHistory(const FormerHistory&) = delete;
  FormerHistory& operator=(const FormerHistory&) = delete;

  // Saves the ring if it has records that neither the source nor the old journal has. With
  // `must_replay`, it adds them to the source. Precondition: no daemon serves the book.
  Result<void> save_memory(backup::RestoreSource& from, bool must_replay);
  // Finds the changes that a book restored up to that position lacks.
  void compare(const backup::RestoreSource& from, Position restored);
  // Warns of them, and adds their range to the command's answer.
  void report(const std::string& old_journal, Json& said);

 private:
  const daemon::Config& config_;
  std::unique_ptr<backup::RestoreSource> journal_;
  std::string saved_memory_;
  bool is_reported_ = false;
  std::optional<history::Range> in_journal_;
  std::optional<history::Range> in_memory_;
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
