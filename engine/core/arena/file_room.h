// Giving a file its room and its bytes, whatever signals come. Both return an errno, or 0.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

namespace casbook::arena {

int write_whole(int fd, uint64_t offset, std::span<const std::byte> bytes);
// Allocates [from, to), which holds no data yet. Writes zeros where fallocate is missing, forbidden
// or interrupted: a tmpfs undoes an interrupted call, so under a periodic signal none would end.
int allocate_range(int fd, uint64_t from, uint64_t to);

}  // namespace casbook::arena
