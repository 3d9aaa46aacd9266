#include "journal/known_headers.h"

#include <algorithm>
#include <cstring>

#include "journal/bad_blocks.h"

namespace casbook::journal {

namespace {

// Returns nothing if the header is destroyed.
Result<std::optional<SegmentHeader>> read_header_block(const Storage& storage,
                                                       const std::string& name) {
  const auto file = storage.open(name, Storage::Access::read);
  if (!file) return file.error();
  alignas(kBlockBytes) std::byte block[kBlockBytes];
  if (const auto read = read_around_bad_blocks(**file, 0, block); !read) return read.error();
  SegmentHeader header;
  std::memcpy(&header, block, sizeof header);
  correct_flipped_bit(header);
  return check(header, header.bytes) ? std::optional(header) : std::nullopt;
}

bool try_write_header_block(Storage& storage, const SegmentHeader& header) {
  const auto file = storage.open(segment_name(header.number), Storage::Access::write);
  alignas(kBlockBytes) std::byte block[kBlockBytes] = {};
  std::memcpy(block, &header, sizeof header);
  return file && (*file)->bytes() == header.bytes && (*file)->write(0, block) && (*file)->sync();
}

}  // namespace

std::vector<std::string> KnownHeaders::mend(Storage& storage) {
  std::vector<std::string> mended;
  const auto names = storage.list();
  if (!names) return mended;
  std::erase_if(headers_, [&](const auto& known) {
    return !std::ranges::binary_search(*names, known.first);
  });
  for (const std::string& name : *names) {
    if (!segment_number(name)) continue;
    const auto stored = read_header_block(storage, name);
    if (!stored) continue;
    if (*stored && (*stored)->number == segment_number(name))
      headers_[name] = **stored;
    else if (headers_.contains(name) && try_write_header_block(storage, headers_.at(name)))
      mended.push_back(name);
  }
  return mended;
}

}  // namespace casbook::journal
