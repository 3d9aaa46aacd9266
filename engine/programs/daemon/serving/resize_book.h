// Resizing a book, whether or not a daemon serves it.
#pragma once

#include "maintenance/rebuild/resize.h"

namespace casbook::daemon {

// Works as resize_or_ask(), with the requests of resize_request.h.
Result<Resized> resize(const std::string& directory, const std::string& book,
                       const NewLimits& limits, History history = History::keep);
// Converts the book to the format of this release, unless it has that format already.
Result<Resized> upgrade(const std::string& directory, const std::string& book,
                        History history = History::keep);

}  // namespace casbook::daemon
