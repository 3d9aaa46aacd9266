// Detects a book file that is an old copy, even if payments were made in it since.
#pragma once

#include "commit/store.h"
#include "journal/storage.h"

namespace casbook::daemon {

// Returns whether the journal has another cell layout, or records that the file lacks. All
// journaled records came from the arena, so those after its durable position must match. An
// unreadable tail may never have been synced, and is ignored.
bool is_older_copy(const commit::Store& store, const journal::Storage& storage);

}  // namespace casbook::daemon
