// In archive files of formats 1 and 2, a section has one large frame, and a header in place of the
// directory of frames. storage/journal/FORMAT.md has the bytes.
#pragma once

#include <cstdint>
#include <type_traits>

namespace casbook::migration {

constexpr bool has_large_frames(uint32_t archive_format) { return archive_format < 3; }

struct LargeFrameHeader {
  uint64_t last_lsn;
  uint32_t compressed_bytes;
  uint32_t body_bytes;
  uint64_t body_checksum;
  uint64_t checksum;
};
static_assert(sizeof(LargeFrameHeader) == 32 &&
              std::has_unique_object_representations_v<LargeFrameHeader>);

}  // namespace casbook::migration
