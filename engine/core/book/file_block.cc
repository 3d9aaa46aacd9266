#include "book/file_block.h"

#include "base/varint.h"

namespace casbook::book {

std::string encode_link(const LinkBlock& link) {
  static_assert(sizeof link / sizeof(uint64_t) * base::kVarintBytesMax <= kFileBlockBytes);
  std::string block(kFileBlockBytes, '\0');
  char* end = block.data();
  for (const uint64_t number :
       {link.format, link.blob_series, link.blob_bytes, link.run, link.is_end})
    end = base::put_varint(number, end);
  return block;
}

std::optional<LinkBlock> decode_link(std::string_view bytes) {
  LinkBlock link;
  for (uint64_t* const number :
       {&link.format, &link.blob_series, &link.blob_bytes, &link.run, &link.is_end})
    if (!base::take_varint(bytes, *number)) return std::nullopt;
  const bool is_sound = link.format != 0 && link.blob_bytes != 0 &&
                        link.blob_bytes <= 2 * kBlobBytesMax && link.is_end <= 1;
  return is_sound ? std::optional(link) : std::nullopt;
}

std::optional<std::string> join_blob(std::span<const FileBlock> blocks, uint64_t series,
                                     uint64_t bytes) {
  std::string blob;
  for (const FileBlock& block : blocks) blob += block.bytes;
  if (blob.size() < bytes || base::hash_bytes(blob.data(), bytes) != series) return std::nullopt;
  blob.resize(bytes);
  return blob;
}

}  // namespace casbook::book
