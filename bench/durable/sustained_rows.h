// The durable rate that one host holds for a minute, while it takes checkpoints and evicts IDs.
#pragma once

#include "durable/effort.h"
#include "served/place.h"

namespace casbook::bench {

// Prints a table with a row for each setting of the archive. Returns false if a daemon failed.
bool print_sustained(const Place& place, const Effort& effort);

}  // namespace casbook::bench
