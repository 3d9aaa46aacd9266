// Backs a book on an ordinary tmpfs with 2 MiB pages. This avoids page-table walks in large books,
// and a process that attaches needs only 512 page faults per GiB.
//
// Linux 6.1 provides them through MADV_COLLAPSE, unless shmem_enabled is "deny" or the process has
// set PR_SET_THP_DISABLE. A book also works without them, but more slowly.
#pragma once

#include <cstddef>
#include <cstdint>

#include "arena/os_file.h"

namespace casbook::arena {

// The TLB covers most of a smaller file anyway.
constexpr uint64_t kHugeFileBytesMin = 16 << 20;

// Makes an empty file `bytes` long and allocates as much of it in huge pages as the system gives.
// The caller allocates the rest. Leaves a small file, or one that is not on a tmpfs, as it is.
void allocate_huge_pages(const OsFile& file, uint64_t bytes);
// Does the same for the whole huge pages within a mapped range, and keeps their contents.
void request_huge_pages(std::byte* base, uint64_t bytes);

// Reserves an address range that is aligned for huge pages, over which the caller maps the file.
// Returns null if the file is small or not on a tmpfs, or if the reservation fails.
std::byte* reserve_aligned_addresses(const OsFile& file, uint64_t bytes);

}  // namespace casbook::arena
