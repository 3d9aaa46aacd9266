// Makes a backup in which a book's terms begin again (storage/renumber/renumber.h).
//
// Crash windows: the journal is only read, and the checkpoint is written last. An unfinished result
// is therefore refused by a restore.
#pragma once

#include <casbook/types.h>

#include "journal/storage.h"

namespace casbook::daemon {

struct RenumberOptions {
  std::string shm_directory;  // the book is built there, in a file that never gets a name
  bool accepts_gaps = false;  // in an active archive
};

struct Renumbered {
  Position last_before;
  Position last_after;
};

// Precondition: the caller holds the journal's lock. Errors: bad_argument, if `to` is not empty or
// the book cannot be renumbered; past_missing; book_full; no_memory; damaged; the storages' errors.
Result<Renumbered> renumber_terms(const journal::Storage& from, journal::Storage& to,
                                  const RenumberOptions& options);

}  // namespace casbook::daemon
