// What the reader and the writer of archive files share. FORMAT.md, "Archive", has the tables.
//
//   file      header and table of sections | section | section ...
//   section   directory of frames | frame | frame ... | zeros up to a block boundary
#pragma once

#include "base/assert.h"
#include "base/hash.h"
#include "history/archive_file.h"

namespace casbook::history {

constexpr uint64_t kArchiveMagic = 0x52414b4f4f4243;  // "CBOOKAR"
constexpr uint32_t kArchiveFormat = 3;                // Bump it when a byte changes its meaning.
constexpr uint64_t kFrameBytesMax = 1 << 20;          // of a body, which format 1 fills

// Only the first `count` frames are stored.
struct FrameDirectory {
  static constexpr uint64_t kFramesMax = 128;
  struct Frame {
    uint32_t records;
    uint32_t body_bytes;
    uint32_t compressed_bytes;
    uint32_t stored_bytes;  // The last frame includes the padding of the section.
    uint64_t checksum;      // of the stored bytes
  };

  uint64_t checksum;
  uint64_t count;
  Frame frames[kFramesMax];

  // Precondition of these two: `count` is at most kFramesMax.
  uint64_t bytes() const {
    CASBOOK_ASSERT(count <= kFramesMax);
    return offsetof(FrameDirectory, frames) + count * sizeof(Frame);
  }
  uint64_t sum(uint64_t first_lsn) const {
    return base::hash_bytes(reinterpret_cast<const char*>(this) + sizeof checksum,
                            bytes() - sizeof checksum, first_lsn);
  }
};
static_assert(sizeof(FrameDirectory::Frame) == 24 && offsetof(FrameDirectory, frames) == 16);
static_assert(sizeof(FrameDirectory) < journal::kBlockBytes);
static_assert(std::has_unique_object_representations_v<FrameDirectory>);

// Memory for direct I/O.
class DiskBlocks {
 public:
  // Returns whole blocks with at least that many bytes. Added blocks have zeros.
  std::span<std::byte> resize(uint64_t bytes) {
    blocks_.resize(journal::round_up_to_block(bytes) / journal::kBlockBytes);
    return std::as_writable_bytes(std::span(blocks_));
  }

 private:
  struct alignas(journal::kBlockBytes) Block {
    std::byte bytes[journal::kBlockBytes];
  };
  std::vector<Block> blocks_;
};

template <class Header>
uint64_t sum_header(const Header& header, uint64_t seed) {
  return base::hash_bytes(&header, offsetof(Header, checksum), seed);
}

inline uint64_t sum_incarnation(const ArchiveHeader& header) {
  if (header.incarnation == 0) return 0;
  return base::hash_bytes(&header.incarnation, sizeof header.incarnation, header.checksum);
}

enum class FrameCheck {
  checksums,
  // Also decompresses the frames, and checks the checksum and the first record of each body. That
  // suffices after BodyWriter::copy(), whose bytes have just been decoded.
  bodies,
  records,  // Decodes everything.
};

// Reads back a file that does not have its name yet.
Result<void> verify_unnamed_file(const journal::Storage& storage, const std::string& name,
                                 FrameCheck check);

}  // namespace casbook::history
