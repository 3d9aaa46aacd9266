// The restore of a whole book: its checkpoint, its payment IDs on disk, and its archive.
//
// The file `state` is written last, so no daemon serves the result of an interrupted restore.
#pragma once

#include "journal/backup.h"

namespace casbook::backup {

// Does what journal::restore() does, for the state of the book that the caller wants.
using RestoreCheckpoint =
    std::function<Result<journal::CheckpointInfo>(const journal::RestoreRequest&)>;
using Warn = std::function<void(const std::string&)>;

// Errors: those of `restore_checkpoint`. If only the archive or the IDs could not be copied, the
// error says so, and the journal exists.
Result<journal::CheckpointInfo> restore_book(const journal::Storage& from,
                                             const journal::Storage& to,
                                             journal::RestoreRequest request,
                                             const RestoreCheckpoint& restore_checkpoint,
                                             const Warn& warn);

}  // namespace casbook::backup
