// The incarnations of a book: the lines of history that restores and recoveries have begun.
//
//   first incarnation    ... after | positions that the restore dropped
//   second incarnation             | OPEN, began ...
//
// 1. The first incarnation has no cell. Its id follows from the book's hash seed.
// 2. Each later one has a cell, which is written once, by the first daemon that serves the restored
//    book and before any session can commit there. The version of the cell is `began`.
// 3. No term in (after.term(), last_skipped_term] was opened in this book.
//
// Cells are filled in order and never change, so a reader needs no retry. A reader on a follower
// may lack the newest incarnation, and then it also lacks all commits of that incarnation.
#pragma once

#include <vector>

#include <casbook/journal.h>

#include "commit/store.h"
#include "commit/write_set.h"

namespace casbook::log {

enum IncarnationWord : uint32_t {
  kIncarnationId,
  kIncarnationAfter,
  kIncarnationStart,  // wall clock in ms << 16 | last skipped term
  kIncarnationWords,
};
constexpr uint32_t kSkippedTermBits = 16;

// The point at which a book left the history of its parent.
struct Fork {
  Position after;  // the last commit that it took over
  uint64_t last_skipped_term = 0;

  // Returns true for a position that only the parent, or another restore of it, can have.
  bool has_dropped(Position position) const;
};

// A copy of the table. Allocates only if the book was restored.
class Ancestry {
 public:
  explicit Ancestry(const commit::Store& store);

  bool was_restored() const { return !restores_.empty(); }
  uint64_t current() const { return incarnation_of({UINT64_MAX}); }
  uint64_t incarnation_of(Position position) const;
  // Returns all incarnations, oldest first.
  std::vector<Incarnation> list() const;

  // Returns true if a restore or a recovery dropped `position` from this book's history.
  bool has_dropped(Position position) const;
  // Returns true if a position that was stored with `incarnation` belongs to another history. An
  // incarnation of 0 is not known, and then only the position is judged.
  bool excludes(uint64_t incarnation, Position position) const;
  // Returns true if `position` was inherited, and is in the last term that its parent left.
  bool precedes_fork_in_same_term(Position position) const;
  // Returns how many terms after `term` restores have skipped in whole rounds of kTermStarts.
  uint64_t count_skipped_rounds(uint64_t term) const;

  // Returns true if an incarnation began after `position`.
  bool has_begun_after(Position position) const;
  // Plans the commit that begins incarnation `id`. Returns false if the table is full or missing.
  bool plan_next(commit::WriteSet& set, uint64_t id, const Fork& fork, int64_t time_ms) const;

 private:
  struct Restore {
    uint64_t id;
    Fork fork;
    Position began;
    int64_t began_ms;
  };

  const arena::CellTableExtent cells_;
  const uint64_t first_id_;
  std::vector<Restore> restores_;
};

// Returns true if the book was ever restored or recovered.
inline bool was_restored(const commit::Store& store) { return Ancestry(store).was_restored(); }
// Returns the id of the current incarnation, which is never 0.
inline uint64_t current_incarnation(const commit::Store& store) {
  return Ancestry(store).current();
}

// Returns the incarnation of a commit of this book, or 0 while a crash could still undo the commit.
uint64_t incarnation_if_settled(const commit::Store& store, Position position);

// Copies the table for a resize.
void carry_incarnations(const commit::Store& from, const commit::Store& to);

}  // namespace casbook::log
