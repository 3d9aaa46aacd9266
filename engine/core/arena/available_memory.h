// How much memory this process can be given without swapping.
//
// A tmpfs is often as large as memory, so that the file of a book could be allocated and the
// machine or the container killed for it; create() asks here before.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace casbook::arena {

// Returns the least of MemAvailable and cgroup_memory_bytes(). Nothing where /proc is not mounted;
// then only the allocation itself can tell.
std::optional<uint64_t> available_memory_bytes();

// Returns what the tightest limit of this process's cgroup (v1 or v2) and its ancestors leaves,
// less a reserve for the process itself. The page cache counts as free. Nothing: no limit is seen.
// `root` stands before /proc and /sys.
std::optional<uint64_t> cgroup_memory_bytes(const std::string& root = {});

}  // namespace casbook::arena
