// Pages of 2 MiB for a book on an ordinary tmpfs. A payment among a million accounts then walks no
// page tables, and a process that attaches meets a GiB in 512 faults.
//
// Linux gives them on request (MADV_COLLAPSE, since 6.1), unless shmem_enabled says "deny" or the
// process has switched them off (PR_SET_THP_DISABLE). Without them a book works the same, slower.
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

// Reserves addresses at which the file's huge pages can be mapped whole; the caller maps the file
// over them. Null: the kernel's own choice will do, or there are none.
std::byte* reserve_aligned_addresses(const OsFile& file, uint64_t bytes);

}  // namespace casbook::arena
