// A copy of some consecutive entries of the journal, and what the index, the archive and the sum of
// values need of their records. Pieces can be decoded in parallel.
#pragma once

#include <optional>
#include <vector>

#include "history/archive_frames.h"
#include "history/index/run_part.h"
#include "journal/entry_reader.h"

namespace casbook::history {

// What is wanted of the records up to `indexed.last`. It is the same for all pieces of one read.
struct PiecePlan {
  Range indexed;               // They begin a new run of the index. The range may be empty.
  uint64_t first_new_lsn = 0;  // The sum and the archive have the earlier records.
  bool has_archive = false;
};

struct DecodedPiece {
  std::optional<RunPart> keys;
  // These describe the new records.
  std::optional<Position> last;
  uint64_t sum = 0;
  std::vector<ArchiveFrame> frames;
};

class JournalPiece {
 public:
  // Empties the piece. Its first entry may have records before `first_lsn`, which are ignored.
  void begin(uint64_t first_lsn);
  // Precondition: the entry follows the last one, and has records.
  void add(const journal::Entry& entry);
  bool is_empty() const { return entries_.empty(); }
  bool is_full() const;

  // Precondition: the piece is not empty, and the book has its records.
  void decode(const commit::Store& book, const PiecePlan& plan);
  // Returns nothing if a record is malformed, or names the cells of another layout.
  std::optional<DecodedPiece> take_decoded() { return std::move(decoded_); }

 private:
  struct Body {
    Position first;
    uint64_t count;
    size_t at;  // in `words_`
    size_t bytes;
  };

  uint64_t first_lsn_ = 0;
  std::vector<Body> entries_;
  std::vector<uint64_t> words_;  // It never shrinks, so that it is cleared only once.
  size_t used_words_ = 0;
  std::optional<DecodedPiece> decoded_;
};

}  // namespace casbook::history
