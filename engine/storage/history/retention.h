// What an archive says about its oldest history: how much of it an operator has dropped, and to
// which directory old files move.
#pragma once

#include <span>
#include <string>

#include <casbook/result.h>

namespace casbook::past {

struct Retention {
  uint64_t dropped_lsn = 0;  // The records up to here are given up on purpose.
  // The history is complete from this time on. It is 0 if release 0.4 has made the drop.
  int64_t begins_ms = 0;

  bool operator==(const Retention&) const = default;
};

// A journal without an archive has dropped nothing. Errors: any disk error.
Result<Retention> read_retention(const std::string& journal_directory);
// Returns what the marks among the names of an archive's files state.
Retention find_retention(std::span<const std::string> names);
// Durably gives up the records up to that LSN. The daemon then deletes them. The mark only moves
// forward, so several processes may call this at once. Precondition: the journal has an archive.
Result<void> mark_dropped(const std::string& journal_directory, Retention retention);

// Returns the directory with this journal's old archive files, or "" if it has no such directory.
// Errors: damaged, any disk error.
Result<std::string> read_cold_path(const std::string& journal_directory);
// Records that directory, which may be "". Only the daemon calls it.
Result<void> write_cold_path(const std::string& journal_directory, const std::string& path);

}  // namespace casbook::past
