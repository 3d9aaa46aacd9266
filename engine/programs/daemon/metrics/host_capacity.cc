#include "daemon/metrics/host_capacity.h"

#include <algorithm>

#include "arena/available_memory.h"
#include "backup/backup_time.h"
#include "base/clock.h"
#include "journal/directory_storage.h"

namespace casbook::daemon {

HostCapacity read_host_capacity(const std::string& arena_directory,
                                const std::string& journal_directory) {
  HostCapacity room{.memory_free_bytes = arena::available_memory_bytes()};
  const auto in_directory = journal::DirectoryStorage::at(arena_directory).find_free_bytes();
  // A tmpfs without a limit reports no free space, although it has some.
  const bool is_unlimited =
      in_directory == 0U && arena::expect_memory(arena_directory, 1, arena::MemoryLimit::max);
  if (in_directory && !is_unlimited)
    room.memory_free_bytes = std::min(*in_directory, room.memory_free_bytes.value_or(UINT64_MAX));
  if (journal_directory.empty()) return room;
  room.disk_free_bytes = journal::DirectoryStorage::at(journal_directory).find_free_bytes();
  if (const auto backup_ms = backup::read_backup_time(journal_directory))
    room.backup_age_ms = std::max<int64_t>(base::wall_clock_ms() - *backup_ms, 0);
  return room;
}

}  // namespace casbook::daemon
