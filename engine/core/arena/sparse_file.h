// The memory of a book whose tables grow in place. Its file has a hole after each such table.
//
// A hole must not even be read, because a tmpfs would allocate the page or raise SIGBUS.
#pragma once

#include <vector>

#include "arena/arena.h"

namespace casbook::arena {

// Returns the parts of a file that have memory after these doublings, in order. If the tables do
// not grow in place, that is the whole file.
std::vector<RegionExtent> list_used_ranges(const FixedHeader& header, Doublings doublings = {});
uint64_t count_used_bytes(const FixedHeader& header, Doublings doublings = {});
uint64_t count_used_bytes(const Mapping& mapping);

// Gives memory to the ranges that are used after the doublings `to`, but not after `from`. Without
// `from`, the file has none yet. No byte changes, so other processes may use the book meanwhile.
// Returns false if the memory has run out, and keeps what it has got until then.
bool try_allocate_ranges(const Mapping& mapping, std::optional<Doublings> from, Doublings to);

}  // namespace casbook::arena
