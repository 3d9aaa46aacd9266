// Writes and allocates files despite signals. Both functions return an errno, or 0 on success.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

namespace casbook::arena {

int write_whole(int fd, uint64_t offset, std::span<const std::byte> bytes);
// Allocates [from, to), which must hold no data. Writes zeros if fallocate is unavailable or is
// interrupted, because tmpfs undoes an interrupted call and a periodic signal could starve retries.
int allocate_range(int fd, uint64_t from, uint64_t to);

}  // namespace casbook::arena
