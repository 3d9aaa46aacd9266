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

#include "history/pending_archive.h"
#include "journal/entry_reader.h"
#include "journal/value_sum.h"

namespace casbook::past {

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

}  // namespace casbook::past
