// Writes a backup, or adds to an earlier backup of the same book what it lacks.
//
// 1. A file that the manifest names never changes.
// 2. The newest checkpoint, its ID runs and the records after it give the book at `last`.
// 3. All files belong to one history. An addition compares the backup's last dated record with the
//    book's. If the book no longer has that record, it compares the newest saved payment ID.
//
// Crash windows:
//   B1 The first manifest is missing. A restore refuses the directory, and a backup clears it.
//   B2 Some files are not in the manifest. A restore ignores them, and a backup removes them.
#pragma once

#include <casbook/book.h>

#include "backup/backup_lock.h"
#include "backup/history_reader.h"
#include "journal/directory_storage.h"

namespace casbook::backup {

enum class Archive { included, omitted };

// A journal, and a book that has its records up to `last`. Those records are durable.
struct Original {
  std::string directory;
  const commit::Store& book;
  Position last;
  // If the host is behind its cluster, this is the time at which it last had all durable records.
  std::optional<int64_t> current_ms{};
};

// Where the target is.
enum class TargetDurability {
  local,   // The backup's age is shown for as long as its files exist.
  remote,  // Only the writer looks for the files.
};

struct BackupReport {
  journal::CheckpointInfo checkpoint{};  // the newest in the backup
  Position last{};
  uint64_t copied_bytes = 0;
  bool has_gaps = false;  // The book has an archive, but the backup lacks a part of the history.
};

class BackupWriter {
 public:
  BackupWriter(std::string target, Archive archive, Warn warn)
      : path_(std::move(target)), archive_(archive), warn_(std::move(warn)) {}

  // Makes the next update add a text file, padded with blanks.
  void attach(const std::string& name, std::string text);
  void set_keeping(TargetDurability durability) { durability_ = durability; }
  // Makes the updates keep the files that they replace (backup_lock.h).
  void keep_replaced_files() { replaced_.emplace(); }
  // Says that the caller has found the backup in the target to be one history.
  void trust_history() { is_trusted_ = true; }
  // Brings the backup up to `original.last`. In a cluster, a later call stops earlier if this
  // host's disk lags. The first call locks the target for the life of the writer. Errors:
  // bad_argument if the target is in use, or holds anything but a backup of this book; damaged;
  // any disk error. After an error the backup is as it was, unless the error says that only
  // history is missing.
  Result<BackupReport> update(const Original& original);
  // Does the same for a book in memory, by default up to its durable position. Errors also:
  // not_served if it has no journal.
  Result<BackupReport> update(const Book& book, std::optional<Position> last = {});
  // Returns true if the last update has saved the book, even if it lacks a part of the history.
  bool is_current() const { return is_current_; }

 private:
  Result<void> open_target(const std::string& journal_directory);
  Result<void> load_manifest();
  Result<void> forget_lost_files(Manifest& next) const;
  Result<void> expect_continuation(const Original& original) const;
  Error refuse_target(const std::string& what) const;
  Result<void> compare_last_record(const Original& original);
  bool has_target_changed();
  Result<void> save_checkpoint(const Original& original, const journal::Storage& from,
                               const std::string& name, uint64_t spilled, Manifest& next);
  Result<void> add_beginning(const Original& original, Manifest& next);
  Result<void> add_checkpoint(const Original& original, Manifest& next);
  Result<void> add_converted_runs(const Original& original, Manifest& next) const;
  Result<void> add_small_files(const Original& original, Manifest& next);
  Result<void> add_records(const Original& original, Manifest& next);
  Result<void> commit(Manifest next);
  Result<BackupReport> try_update(const Original& original);
  void note_time(const std::string& journal_directory, int64_t time_ms);

  const std::string path_;
  const Archive archive_;
  const Warn warn_;
  std::map<std::string, std::string> attachments_;
  std::unique_ptr<journal::DirectoryStorage> target_;
  std::unique_ptr<journal::File> lock_;
  Manifest manifest_;
  bool is_current_ = false;  // The last update succeeded, so `manifest_` describes the disk.
  journal::CheckpointInfo checkpoint_;
  Result<void> history_damage_;
  history::ListingCache cache_;
  uint64_t cached_arena_ = 0;
  TargetDurability durability_ = TargetDurability::remote;
  std::optional<ReplacedFiles> replaced_;
  bool is_trusted_ = false;
  bool may_reuse_runs_ = true;
  bool lacks_space_ = false;
  journal::FileStamp manifest_stamp_{};
  int64_t search_due_ns_ = 0;  // for lost files
  int64_t noted_ms_ = 0;
};

// Asks the daemon for a checkpoint, and waits for a resize that is under way. Returns nothing if no
// daemon serves the book, or if its disk has no room for a checkpoint.
// Errors: any error of Book::attach() or Book::request_checkpoint().
Result<std::optional<Position>> checkpoint_if_served(const std::string& book,
                                                     const std::string& shm_directory,
                                                     std::chrono::milliseconds timeout);

}  // namespace casbook::backup
