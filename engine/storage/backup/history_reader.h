// Reads the records of a journal or a backup by their LSNs. A daemon may merge, move and remove the
// journal's files meanwhile. In a backup it reads only the files in the manifest.
#pragma once

#include "backup/manifest.h"
#include "history/stored_records.h"

namespace casbook::backup {

struct RecordCursor {
  history::Range rest;
  bool is_stopped = false;  // The sink has declined the first of these records.
};
// Takes a record with the layout of its cells, which is null if it is not known. Returns whether it
// has taken the record and wants more.
using LaidOutSink = std::function<bool(std::span<const uint64_t>, const arena::FixedHeader*)>;

class HistoryReader {
 public:
  // `listed` and `cache` may be null, and must outlive the reader.
  HistoryReader(std::string directory, Position last, const FileList* listed,
                history::ListingCache* cache = nullptr)
      : directory_(std::move(directory)), last_(last), listed_(listed), cache_(cache) {}

  // Returns the extent that has `lsn`, or else the next one, or null.
  Result<const history::Extent*> find(uint64_t lsn);
  // Precondition: the extent is the last result of find().
  Result<void> read(const history::Extent& extent, history::Range range,
                    const history::WordSink& sink) const;
  // Returns true if `error` only says that a file has gone. The caller then calls find() again.
  bool should_retry(const Error& error);

  // Passes on the next records for as long as any file has them. If it ends at one that it cannot
  // read, the error says why. It is no error if the record is not there.
  Result<void> read_on(RecordCursor& cursor, const LaidOutSink& sink);
  // Returns the next record that read_on() may find after it has ended at `lsn`.
  std::optional<uint64_t> find_record_after(uint64_t lsn);
  std::optional<RecordMark> read_mark(uint64_t lsn);

 private:
  Result<void> read_surviving(RecordCursor& cursor, const LaidOutSink& sink, Error damage) const;

  const std::string directory_;
  const Position last_;
  const FileList* const listed_;
  history::ListingCache* const cache_;
  std::unique_ptr<history::StoredRecords> stored_;
  std::map<uint64_t, const history::Extent*> listed_by_last_lsn_;
  uint32_t retries_ = 0;
};

// Returns a digest that is equal for two layouts if their records fit each other, even if a restore
// has renamed the book between them.
uint64_t digest_unnamed_layout(arena::FixedHeader layout);
// Returns "the records from LSN 3 to 5".
std::string describe_records(history::Range range);

}  // namespace casbook::backup
