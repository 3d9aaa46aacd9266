#include "arena/boot_stamp.h"

#include <array>
#include <cerrno>
#include <cstdio>
#include <ctime>
#include <filesystem>

#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/statfs.h>

#include "arena/life_lock.h"
#include "arena/refusal_counts.h"
#include "base/assert.h"
#include "base/clock.h"
#include "base/hash.h"

namespace casbook::arena {

namespace {

constexpr uint64_t kBootStampOffset = 480;
static_assert(sizeof(FixedHeader) <= kBootStampOffset &&
              kBootStampOffset + sizeof(uint64_t) <= kRefusalsOffset);

uint64_t read_boot() {
  std::array<char, 64> id{};
  if (std::FILE* const file = std::fopen("/proc/sys/kernel/random/boot_id", "re")) {
    (void)!std::fread(id.data(), 1, id.size(), file);
    std::fclose(file);
  }
  return id[0] == 0 ? 0 : base::hash_bytes(id.data(), id.size(), 0);
}

bool is_date_of_this_boot(uint64_t date_ms) {
  timespec uptime{};
  clock_gettime(CLOCK_BOOTTIME, &uptime);
  const auto now_ms = static_cast<uint64_t>(base::wall_clock_ms());
  return date_ms <= now_ms && (now_ms - date_ms) / 1000 <= static_cast<uint64_t>(uptime.tv_sec);
}

}  // namespace

uint64_t this_boot() {
  static const uint64_t boot = read_boot();
  return boot;
}

void stamp_with_this_boot(const Mapping& mapping) {
  CASBOOK_ASSERT(mapping.access() == Access::read_write);
  // Relaxed: readers get the word from the kernel, and it guards no other memory.
  reinterpret_cast<base::AtomicU64*>(MappingAccess::begin(mapping) + kBootStampOffset)
      ->store_relaxed(this_boot());
}

Result<void> sync_header_page(const Mapping& mapping) {
  if (!survives_reboot(std::filesystem::path(mapping.path()).parent_path())) return {};
  if (msync(MappingAccess::begin(mapping), kPageBytes, MS_SYNC) == 0) return {};
  return os_error(errno, "cannot sync", mapping.path());
}

Result<uint64_t> find_journal_of_stale(const OsFile& file, const std::string& path) {
  if (!survives_reboot(std::filesystem::path(path).parent_path())) return uint64_t{0};
  std::array<uint64_t, kPageBytes / sizeof(uint64_t)> page{};
  if (pread(file.fd(), page.data(), kPageBytes, 0) < 0) return os_error(errno, "cannot read", path);
  const auto word_at = [&page](uint64_t offset) { return page[offset / sizeof(uint64_t)]; };
  const uint64_t stamp = word_at(kBootStampOffset);
  // Without two boot IDs to compare, the dates of the file and of its last daemon decide.
  const bool is_of_this_boot =
      stamp != 0 && this_boot() != 0
          ? stamp == this_boot()
          : is_date_of_this_boot(word_at(offsetof(FixedHeader, created_ms))) ||
                is_date_of_this_boot(word_at(kJournalOffset + offsetof(JournalLines, started_ms)));
  // A running daemon vouches for its file, also to a container that has a boot ID of its own.
  if (is_of_this_boot || is_byte_locked(file, kDaemonLockOffset)) return uint64_t{0};
  return word_at(kControlOffset + offsetof(ControlLines, journal));
}

bool survives_reboot(const std::string& path) {
  struct statfs file_system{};
  if (statfs(path.c_str(), &file_system) != 0) return true;
  const auto type = file_system.f_type;
  return type != TMPFS_MAGIC && type != RAMFS_MAGIC && type != HUGETLBFS_MAGIC;
}

}  // namespace casbook::arena
