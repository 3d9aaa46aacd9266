// Archive files that are written ahead of the checkpoint which will cover their records.
//
// A recovery may still discard those records, so readers must not see the files yet. They have the
// names `pending.*` until update_archive() renames them. Any failure only drops them, because
// update_archive() writes whatever is missing. After a crash, the next object removes them.
//
// One thread at a time, except for remove().
#pragma once

#include "history/archive.h"
#include "journal/directory_storage.h"
#include "journal/prefixed_storage.h"

namespace casbook::past {

class PendingArchive {
 public:
  PendingArchive(const commit::Store& book, const std::string& journal_directory);
  // NOLINTNEXTLINE(bugprone-exception-escape): drop() checks the result before it reads it
  ~PendingArchive() { drop(); }
  PendingArchive(const PendingArchive&) = delete;
  PendingArchive& operator=(const PendingArchive&) = delete;

  // Takes records from now on, if the archive is active.
  void begin();
  bool is_taking() const { return writer_.has_value(); }
  // As ArchiveWriter::add_new().
  void add(const ArchiveFrame& frame) {
    if (writer_ && !writer_->add_new(frame)) drop();
  }
  // Finishes the last file, and returns all in order. No record is taken until begin().
  std::vector<ArchiveHeader> finish();
  // Removes all files. No record is taken until begin().
  void drop();
  // Removes those of the files from finish() that have not been renamed.
  void remove(std::span<const ArchiveHeader> files);

 private:
  const commit::Store& book_;
  const std::string journal_directory_;
  journal::DirectoryStorage directory_;
  journal::PrefixedStorage files_{directory_, kPendingPrefix};
  std::optional<ArchiveWriter> writer_;
  bool has_only_own_files_ = false;
};

}  // namespace casbook::past
