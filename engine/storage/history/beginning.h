// The checkpoint at which the history begins after a drop. A restore to any kept time starts there.
//
// It is in the archive's directory, where no daemon takes it for the book's state. Its ID runs are
// the journal's. A crash may leave one for a drop that was not made, which is still a valid start,
// or one from before the last drop, which is ignored.
#pragma once

#include "journal/checkpoint.h"

namespace casbook::past {

// Returns the names of the checkpoints in the archive that are not before the dropped records' end,
// newest first. A journal without an archive has none.
Result<std::vector<std::string>> list_beginnings(const std::string& journal_directory);
// Removes the others.
Result<void> remove_former_beginnings(const std::string& journal_directory);

}  // namespace casbook::past
