// Builds the book of a journal for a command, in a file that never gets a name.
#pragma once

#include "maintenance/rebuild/build_arena.h"

namespace casbook::daemon {

// Returns the checkpoints' headers, newest first. If the segments reach back to the first record,
// it adds a header for the empty book, at time 0.
Result<std::vector<journal::CheckpointHeader>> list_starts(const journal::Storage& from);
// Plans a file of that shape which belongs to this process's user.
Result<arena::CreateRequest> plan_scratch_book(const journal::BookShape& shape,
                                               const std::string& shm_directory);

// Builds the book from all records of a journal, and passes it to `use`.
using UseScratchBook =
    std::function<Result<void>(const ArenaSource&, const commit::Store&, const journal::Replayed&)>;
Result<void> with_scratch_book(const journal::Storage& from, const std::string& shm_directory,
                               const UseScratchBook& use);

}  // namespace casbook::daemon
