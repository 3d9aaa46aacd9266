// Makes a backup in which a book's terms begin again (storage/renumber/positions.h).
//
// Crash windows: the journal is only read, and the checkpoint is written last. An unfinished result
// is therefore refused by a restore.
#pragma once

#include <casbook/types.h>

#include "journal/storage.h"

namespace casbook::daemon {

struct Renumbered {
  Position last_before;
  Position last_after;
};

// The book is built in a file of `shm_directory` that never gets a name. Precondition: the caller
// holds the journal's lock. Errors: bad_argument, if `to` is not empty or the book cannot be
// renumbered; book_full; no_memory; damaged; those of the storages.
Result<Renumbered> renumber_terms(const journal::Storage& from, journal::Storage& to,
                                  const std::string& shm_directory);

}  // namespace casbook::daemon
