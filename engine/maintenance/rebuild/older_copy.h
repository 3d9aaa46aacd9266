// Telling a book's file from a copy of an earlier day, which may have been paid into since.
#pragma once

#include "commit/store.h"
#include "journal/storage.h"

namespace casbook::daemon {

// Returns whether the book's journal has records that the file has not, or other cells. All that is
// journaled was taken from the arena, so behind its durable position the two have the same. What
// cannot be read there was perhaps never synced, and is no record.
bool is_older_copy(const commit::Store& store, const journal::Storage& storage);

}  // namespace casbook::daemon
