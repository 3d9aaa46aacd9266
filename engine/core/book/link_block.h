// A block that links an entry of the record of files into a series. files/README.md has the format.
#pragma once

#include <optional>
#include <span>

#include "book/file_block.h"

namespace casbook::book {

constexpr uint64_t kLinkFormat = 1;
constexpr uint64_t kBlobBytesMax = 64 << 20;

// A later format keeps these five numbers.
struct LinkBlock {
  uint64_t format = kLinkFormat;
  uint64_t blob_series = 0;
  uint64_t blob_bytes = 0;
  uint64_t run = 0;  // random, and the same when the run begins and ends
  uint64_t is_end = 0;
};

std::string encode_link(const LinkBlock& link);
// Returns nothing if the block cannot be a link of any format.
std::optional<LinkBlock> decode_link(std::string_view bytes);

constexpr uint64_t count_blocks(uint64_t bytes) {
  return (bytes + kFileBlockBytes - 1) / kFileBlockBytes;
}
// Returns the bytes of the blob, or nothing if these blocks are not that blob.
std::optional<std::string> join_blob(std::span<const FileBlock> blocks, uint64_t series,
                                     uint64_t bytes);

}  // namespace casbook::book
