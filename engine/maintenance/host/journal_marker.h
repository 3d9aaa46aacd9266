// Tells a lost journal from a first start, by a file that is not on the journal's disk.
//
// `journal.marker_file` is empty until a single host has served its book. From then on the daemon
// does not start without a journal. `casbook destroy` empties the file again. It finds the file by
// a link that the daemon keeps beside the book.
//
// The daemon writes the marker after the journal's first records and before it acknowledges any
// payment. A crash in between leaves a journal, whose next daemon writes the marker.
#pragma once

#include <optional>

#include "maintenance/host/config.h"

namespace casbook::daemon {

// Returns the marker of a book that is in memory, if its daemon had one.
std::optional<std::string> find_journal_marker(const std::string& directory,
                                               const std::string& book);
// Lets the next daemon begin a new book. Errors: no_permission, io_error.
Result<void> clear_journal_marker(const std::string& directory, const std::string& book,
                                  const std::string& marker);

}  // namespace casbook::daemon
