// Reads and decodes each new record of the journal once, for the index, the archive and the sum
// that a checkpoint is compared with.
//
// The indexer drives the pass while payments continue, and a checkpoint completes it up to its own
// position. The pass only saves work. Where it fails, each of the three reads the records itself,
// and reports what is wrong with them.
//
// A pass that is far behind decodes pieces of the journal on several threads, and uses them in
// order. The results do not depend on the number of threads.
//
// One object serves one file of a book. Everything here blocks, and any thread may call.
#pragma once

#include <mutex>

#include "history/archive.h"
#include "journal/directory_storage.h"
#include "journal/entry_reader.h"
#include "journal/prefixed_storage.h"
#include "journal/value_sum.h"

namespace casbook::history {

// Archive files that are written ahead of the checkpoint which will cover their records.
//
// A recovery may still discard those records, so readers must not see the files yet. They have the
// names `pending.*` until update_archive() renames them. Any failure only drops them, because
// update_archive() writes whatever is missing. After a crash, the next object removes them.
//
// One thread at a time, except for remove().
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

class JournalPiece;
class RunPart;

class JournalPass {
 public:
  // These two may be called on another thread, but never on two at once.
  using MustStop = std::function<bool()>;
  using Visit = std::function<bool(RunPart)>;  // returns whether to go on
  using Pause = std::unique_lock<std::mutex>;

  // Under a full load, the indexer reads half as many records at a time while it keeps up.
  static constexpr uint64_t kParallelRecordsMin = 1 << 19;

  // What was gathered since the previous cut, or else since the newest checkpoint.
  struct Yield {
    std::optional<journal::SumChange> sum;
    std::vector<ArchiveHeader> files;  // pending, for update_archive()
  };

  // `readable_end_lsn` returns the LSN before which all records are committed and in `journal`.
  JournalPass(const commit::Store& book, const journal::Storage& journal, uint64_t journal_id,
              std::function<uint64_t()> readable_end_lsn,
              uint64_t parallel_records_min = kParallelRecordsMin);

  // Visits the parts of an index run that begins with `range`, as far as it can read them.
  // Precondition: the book has those records, and their offsets fit into a run.
  void read(Range range, const Visit& visit, const MustStop& must_stop);

  // Keeps read() from going past the position of a checkpoint before the cut.
  Pause pause() { return Pause(mutex_); }
  // Completes the pass up to `last`, and begins the next one there.
  // Precondition: that record is committed and in the journal.
  Yield cut(Pause pause, Position last, const MustStop& must_stop);
  // Removes the files that the archive has not taken.
  void discard(const Yield& yield) { archive_.remove(yield.files); }

 private:
  std::optional<Position> find_beginning() const;
  void begin_once();
  void begin_after(Position position);
  void advance(Range visited, const Visit& visit, const MustStop& must_stop);
  BodyEnd read_entries(Range visited, const Visit& visit, const MustStop& must_stop);
  bool fill(JournalPiece& piece, journal::EntryReader& reader, Range& unread) const;
  BodyEnd use(JournalPiece& piece, const Visit& visit);

  const commit::Store& book_;
  const journal::Storage& journal_;
  const uint64_t journal_id_;
  const std::function<uint64_t()> readable_end_lsn_;
  const uint64_t parallel_records_min_;
  const std::shared_ptr<journal::EntryOffsets> offsets_ =
      journal::EntryOffsets::share(journal_.describe());

  std::mutex mutex_;  // of what follows
  bool has_begun_ = false;
  uint64_t first_lsn_of_layout_ = UINT64_MAX;  // Earlier records may name other cells.
  // The sum and the archive have the records after `after_` and up to `last_`. A pass that has
  // failed has no sum.
  Position after_;
  Position last_;
  std::optional<uint64_t> sum_;
  PendingArchive archive_;
};

}  // namespace casbook::history
