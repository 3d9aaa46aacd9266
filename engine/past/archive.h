// The archive of a journal: the directory `archive` in it. Where that is there, no record leaves
// the journal before the archive has it. Everything here blocks.
#pragma once

#include "past/stored.h"

namespace casbook::past {

// Makes the directory, unless it is there.
Result<void> begin_archive(const std::string& journal_directory);

// Archives the journal's records up to `last`, which is committed and on this disk. Does nothing
// without an archive. The caller holds the journal's lock. Errors: those of Stored::open() and of
// the disk; wait_cancelled.
Result<void> update_archive(const std::string& journal_directory, Position last,
                            const std::function<bool()>& must_stop = {});

// Gives `to` an archive of all that `from` has up to `last`, if `from` has an archive.
Result<void> copy_archive(const std::string& from, const std::string& to, Position last);

struct ArchiveReport {
  uint64_t files = 0, bytes = 0, record_bytes = 0, records = 0;
  std::vector<Range> gaps;  // that neither archive nor journal has
};
// Reads and checks all of it. `last`: where the journal ends.
Result<ArchiveReport> verify_archive(const std::string& journal_directory, Position last);

}  // namespace casbook::past
