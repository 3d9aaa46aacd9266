// Puts a restored journal in the place of a stopped book's journal, which is kept beside it.
//
// The two directories are exchanged in one step where the file system can do that. After a crash, a
// daemon therefore finds either the old book or the restored one.
#pragma once

#include <functional>
#include <string>

#include "maintenance/host/config.h"

namespace casbook::cli {

// Calls `restore` with a directory to fill, removes the book from memory, and exchanges the
// journals. Returns the new path of the old journal, or "" if there was none.
// Errors: already_served, bad_argument, any error of `restore` or of the disk.
Result<std::string> swap_journal(const daemon::Config& config,
                                 const std::function<Result<void>(const std::string&)>& restore);

}  // namespace casbook::cli
