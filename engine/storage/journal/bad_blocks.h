// Reads a part of a segment in which the disk cannot read every block.
#pragma once

#include <optional>

#include "journal/storage.h"

namespace casbook::journal {

struct BadBlock {
  uint64_t offset = 0;
  int error_number = 0;
};

// Fills each unreadable block with ones, which look neither intact nor unwritten, and returns the
// last such block. Precondition: `offset` is at a block boundary.
Result<std::optional<BadBlock>> read_around_bad_blocks(const File& file, uint64_t offset,
                                                       std::span<std::byte> into);

}  // namespace casbook::journal
