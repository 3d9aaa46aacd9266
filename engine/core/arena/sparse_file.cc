#include "arena/sparse_file.h"

#include <cerrno>

#include <linux/futex.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "arena/huge_pages.h"
#include "arena/mapping_access.h"
#include "base/assert.h"

namespace casbook::arena {
namespace {

std::vector<RegionExtent> list_ranges_in_pages(const FixedHeader& header, Doublings doublings,
                                               uint64_t page_bytes) {
  const uint64_t cells_offset = header.regions[static_cast<uint32_t>(Region::cells)].offset;
  std::vector<RegionExtent> ranges;
  uint64_t offset = 0;
  for (uint32_t index = 0; index < kCellTableCount; ++index) {
    const auto table = static_cast<CellTable>(index);
    const auto cells = growth_of(table);
    if (!cells) continue;
    const auto end_of = [&](CellTableExtent extent) {
      return cells_offset + 64 * (extent.first_unit + extent.count * cells->units);
    };
    const uint64_t used_end = end_of(extent_after(header, table, doublings));
    const uint64_t hole = (used_end + page_bytes - 1) / page_bytes * page_bytes;
    const uint64_t hole_end = end_of(extent_of(header, table)) / page_bytes * page_bytes;
    if (hole >= hole_end || hole < offset || hole_end > header.file_bytes) continue;
    ranges.push_back({offset, hole - offset});
    offset = hole_end;
  }
  ranges.push_back({offset, header.file_bytes - offset});
  return ranges;
}

uint64_t sum_bytes(const std::vector<RegionExtent>& ranges) {
  uint64_t bytes = 0;
  for (const RegionExtent& range : ranges) bytes += range.bytes;
  return bytes;
}

// Linux before 5.14 lacks MADV_POPULATE_WRITE. There the kernel adds zero to a word of each page
// atomically, which fails with EFAULT where a store would raise SIGBUS.
bool try_populate(std::byte* base, uint64_t bytes) {
  if (madvise(base, bytes, MADV_POPULATE_WRITE) == 0) return true;
  if (errno != EINVAL && errno != EPERM && errno != ENOSYS) return false;
  for (std::byte* page = base; page < base + bytes; page += kPageBytes)
    if (syscall(SYS_futex, page, FUTEX_WAKE_OP_PRIVATE, 0, nullptr, page,
                FUTEX_OP(FUTEX_OP_ADD, 0, FUTEX_OP_CMP_EQ, 0)) < 0)
      return false;
  return true;
}

// Each call holds the lock of the address space, for which other threads must not wait long.
bool try_allocate(std::byte* begin, const std::byte* end) {
  const auto bytes = static_cast<uint64_t>(end - begin);
  request_huge_pages(begin, bytes);
  for (uint64_t at = 0; at < bytes; at += kHugePageBytes)
    if (!try_populate(begin + at, std::min(kHugePageBytes, bytes - at))) return false;
  return true;
}

}  // namespace

std::vector<RegionExtent> list_used_ranges(const FixedHeader& header, Doublings doublings) {
  const auto page_bytes = static_cast<uint64_t>(getpagesize());
  const bool is_large =
      sum_bytes(list_ranges_in_pages(header, {}, page_bytes)) >= kHugeFileBytesMin;
  return list_ranges_in_pages(header, doublings, is_large ? kHugePageBytes : page_bytes);
}

uint64_t count_used_bytes(const FixedHeader& header, Doublings doublings) {
  return sum_bytes(list_used_ranges(header, doublings));
}

uint64_t count_used_bytes(const Mapping& mapping) {
  return count_used_bytes(mapping.header(), mapping.doublings());
}

bool try_allocate_ranges(const Mapping& mapping, std::optional<Doublings> from, Doublings to) {
  CASBOOK_ASSERT(mapping.access() == Access::read_write && to.covers(from.value_or(Doublings{})));
  std::byte* const base = MappingAccess::begin(mapping);
  const auto present =
      from ? list_used_ranges(mapping.header(), *from) : std::vector<RegionExtent>();
  auto next = present.begin();
  for (const RegionExtent& range : list_used_ranges(mapping.header(), to)) {
    const uint64_t end = range.offset + range.bytes;
    uint64_t at = range.offset;
    for (; next != present.end() && next->offset < end; ++next) {
      if (!try_allocate(base + at, base + next->offset)) return false;
      at = next->offset + next->bytes;
    }
    if (!try_allocate(base + at, base + end)) return false;
  }
  return true;
}

}  // namespace casbook::arena
