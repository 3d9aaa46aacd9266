// The terms that a restore skips, so that the restored book repeats no position or fencing token.
//
// It skips the terms that the original may have opened since the backup. It also skips those that
// earlier restores and recoveries of the book handed out, which it learns from their notes. That
// protects callers who keep a position without its incarnation.
#pragma once

#include <span>
#include <string>

#include "journal/shape.h"

namespace casbook::journal {

// Returns the last term to skip after `term`: at least `wanted`, and a whole number of rounds of
// kTermStarts. The arena then keeps remembering where the parent's last terms began.
uint64_t last_term_to_skip(uint64_t term, uint64_t wanted);

// The refusal of anything that needs a term when none is left.
Error no_term_left();

// The file `.casbook-restores-ID`. Writing it syncs it, and fails with the errors of the disk.
class RestoreNote {
 public:
  // The note in the directory that contains `journal_directory`.
  RestoreNote(const std::string& journal_directory, const BookShape& book);
  static RestoreNote inside(const std::string& directory, const BookShape& book);

  const std::string& directory() const { return directory_; }
  // Returns the last term that a restore has skipped, or 0.
  uint64_t read() const;
  Result<void> write(uint64_t last_skipped) const;
  // Writes the note unless it has that term already, or a later one.
  Result<void> raise_to(uint64_t last_skipped) const;

  // A copy of a directory does not learn of the restores from the original, or from other copies.
  enum class Origin { unknown, original, copy };
  Origin find_origin() const;
  Result<void> mark_original() const;

 private:
  std::string directory_;
  std::string name_;
};

// Returns whether a note is so far ahead that it may be from before a renumbering.
bool is_out_of_reach(uint64_t noted, uint64_t last_skipped);

// Returns the last term to skip after `term`, which is at least `last_skipped` and follows the
// terms of all notes within reach. It writes that term into the notes. Concurrent calls with the
// same first note get different terms. Errors: those of writing the first note, if `needs_note` is
// set.
Result<uint64_t> reserve_terms(std::span<const RestoreNote> notes, uint64_t term,
                               uint64_t last_skipped, bool needs_note);

}  // namespace casbook::journal
