#include "arena/huge_pages.h"

#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/statfs.h>

#include "arena/layout.h"

namespace casbook::arena {
namespace {

constexpr int kAdviceCollapse = 25;  // MADV_COLLAPSE, which glibc names from 2.37 on
// Each refusal may have cost the kernel a compaction of memory.
constexpr uint32_t kHugeRefusalsMax = 8;

}  // namespace

std::byte* reserve_aligned_addresses(const OsFile& file, uint64_t bytes) {
  struct statfs file_system{};
  if (bytes < kHugeFileBytesMin || fstatfs(file.fd(), &file_system) != 0 ||
      file_system.f_type != TMPFS_MAGIC)
    return nullptr;
  void* const span = mmap(nullptr, bytes + kHugePageBytes, PROT_NONE,
                          MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (span == MAP_FAILED) return nullptr;
  const uint64_t before = -reinterpret_cast<uintptr_t>(span) % kHugePageBytes;
  std::byte* const base = static_cast<std::byte*>(span) + before;
  if (before != 0) munmap(span, before);
  munmap(base + bytes, kHugePageBytes - before);
  return base;
}

void allocate_huge_pages(const OsFile& file, uint64_t bytes) {
  std::byte* const base = reserve_aligned_addresses(file, bytes);
  if (!base) return;
  if (ftruncate(file.fd(), static_cast<off_t>(bytes)) == 0 &&
      mmap(base, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED, file.fd(), 0) == base &&
      madvise(base, bytes, MADV_DONTFORK) == 0)
    request_huge_pages(base, bytes);
  munmap(base, bytes);
}

void request_huge_pages(std::byte* base, uint64_t bytes) {
  uint32_t refusals = 0;  // in a row
  for (uint64_t at = -reinterpret_cast<uintptr_t>(base) % kHugePageBytes;
       at + kHugePageBytes <= bytes && refusals < kHugeRefusalsMax; at += kHugePageBytes) {
    // Collapsing needs an existing page. Creating it by a store would raise SIGBUS on a full tmpfs.
    const bool is_given = madvise(base + at, kPageBytes, MADV_POPULATE_WRITE) == 0 &&
                          madvise(base + at, kHugePageBytes, kAdviceCollapse) == 0;
    refusals = is_given ? 0 : refusals + 1;
  }
}

}  // namespace casbook::arena
