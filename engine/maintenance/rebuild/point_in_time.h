// Builds the book of a journal for a command, in a file that never gets a name.
#pragma once

#include "maintenance/rebuild/build_arena.h"

namespace casbook::daemon {

// Returns the headers of the checkpoints, newest first; and one of the empty book, at time 0, where
// the segments begin with that.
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
