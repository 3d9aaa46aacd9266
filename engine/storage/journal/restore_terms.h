// The terms that a restore skips, so that the restored book repeats no position or fencing token.
//
// It skips the terms that the original may have opened since the backup. It also skips those that
// earlier restores and recoveries of the book handed out, which it learns from a note beside the
// journal. That protects callers who keep a position without its incarnation.
#pragma once

#include <string>

#include "journal/shape.h"

namespace casbook::journal {

// Returns the last term to skip after `term`: at least `wanted`, and a whole number of rounds of
// kTermStarts. The arena then keeps remembering where the parent's last terms began.
uint64_t last_term_to_skip(uint64_t term, uint64_t wanted);

// The refusal of anything that needs a term when none is left.
Error no_term_left();

// The file `.casbook-restores-ID` in the directory that contains the restored journal.
class RestoreNote {
 public:
  RestoreNote(const std::string& journal_directory, const BookShape& book);

  // Returns the last term to skip after `term`, so that the book begins after the terms of the
  // previous restore. After 16 restores from equally old backups it returns `last_skipped` again,
  // or else daily drills would use up the book's terms.
  uint64_t skip_earlier_restores(uint64_t term, uint64_t last_skipped) const;
  // Syncs the note. Errors: those of the disk.
  Result<void> write(uint64_t last_skipped) const;
  // Writes the note unless it has that term already, or a later one that a restore would skip.
  Result<void> raise_to(uint64_t last_skipped) const;

 private:
  uint64_t read() const;  // 0 if there is no note

  std::string directory_, name_;
};

}  // namespace casbook::journal
