// The part of `casbook status` that describes the book's host: its processes and its free space.
#pragma once

#include <casbook/book.h>

#include "cli/menu.h"
#include "shared/output.h"

namespace casbook::cli {

// Adds the process IDs of the daemon and the gateways, free disk space and memory, and the age of
// the last backup.
void add_host_status(const BookStatus& status, const Common& common, Json& object);

}  // namespace casbook::cli
