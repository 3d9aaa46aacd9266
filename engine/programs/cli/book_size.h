// Formats a book's size and capacity for display.
#pragma once

#include <string>

#include <casbook/book.h>

#include "shared/output.h"

namespace casbook::cli {

// "/dev/shm/casbook.shop, 79 MiB"
std::string size_text(const BookStatus& status);
// The limits of a book that was just made.
Json limits_of(const BookStatus& status, bool as_json);

}  // namespace casbook::cli
