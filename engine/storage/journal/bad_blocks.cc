#include "journal/bad_blocks.h"

#include <algorithm>

#include "arena/bad_block.h"
#include "base/assert.h"

namespace casbook::journal {

Result<std::optional<BadBlock>> read_around_bad_blocks(const File& file, uint64_t offset,
                                                       std::span<std::byte> into) {
  CASBOOK_ASSERT(offset % kBlockBytes == 0);
  std::optional<BadBlock> last;
  const auto whole = file.read(offset, into);
  if (whole) return last;
  if (!arena::is_bad_block(whole.error())) return whole.error();
  for (uint64_t at = 0; at < into.size(); at += kBlockBytes) {
    const auto block = into.subspan(at, std::min(kBlockBytes, into.size() - at));
    const auto read = file.read(offset + at, block);
    if (read) continue;
    if (!arena::is_bad_block(read.error())) return read.error();
    std::ranges::fill(block, std::byte{0xff});
    last = BadBlock{offset + at, read.error().error_number};
  }
  return last;
}

}  // namespace casbook::journal
