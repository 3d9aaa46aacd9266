// How much memory this process can be given without swapping.
//
// A tmpfs is often as large as memory, so that the file of a book could be allocated and the
// machine or the container killed for it; create() asks here before.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <casbook/result.h>

namespace casbook::arena {

// The kernel throttles a cgroup above memory.high. A book that must be built may exceed that limit,
// but a book that can keep its size may not.
enum class MemoryLimit { max, high };

// Returns the least of MemAvailable and cgroup_memory_bytes(). Nothing where /proc is not mounted;
// then only the allocation itself can tell.
std::optional<uint64_t> available_memory_bytes();

// Returns what the tightest limit of this process's cgroup (v1 or v2) and its ancestors leaves,
// less a reserve for the process itself. The page cache counts as free. Nothing: no limit is seen.
// `root` stands before /proc and /sys.
std::optional<uint64_t> cgroup_memory_bytes(const std::string& root = {}, MemoryLimit limit = MemoryLimit::max);

// Returns the host's memory, or what the limits of this process's cgroup leave if that is less.
uint64_t total_memory_bytes();

// Fails with no_memory, and names the limit, unless a file in `directory` can get `bytes` more.
Result<void> expect_memory(const std::string& directory, uint64_t bytes, MemoryLimit limit);

}  // namespace casbook::arena
