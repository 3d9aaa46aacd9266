// Decides where a restore learns of the book's earlier restores, whose terms it has to skip.
//
// Restores on different hosts share only their source, so the source has a note. So do the
// directories around the source and the target, which serve the other backups of the book. If the
// source is a copy or is read-only, only the operator knows of the other restores.
#pragma once

#include "backup/restore_source.h"
#include "journal/restore_terms.h"

namespace casbook::daemon {

// Lets a later restore tell this directory from a copy. It has a backup, or the result of a restore
// or a renumbering. Errors: those of the disk.
Result<void> mark_original_backup(const std::string& directory);

// Returns the notes for a restore into `target`. The first is the one that all its restores share.
std::vector<journal::RestoreNote> list_restore_notes(const backup::RestoreSource& from,
                                                     const std::string& target);

// Fails with bad_argument unless the notes can be trusted to know of each restore from this source,
// and to keep this one. The book is known to have used the terms up to `used_term`.
Result<void> expect_known_restores(const backup::RestoreSource& from,
                                   std::span<const journal::RestoreNote> notes, uint64_t used_term);

}  // namespace casbook::daemon
