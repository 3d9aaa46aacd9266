#include "daemon/metrics/host_room.h"

#include <algorithm>

#include "arena/available_memory.h"
#include "backup/backup_time.h"
#include "base/clock.h"
#include "journal/directory_storage.h"

namespace casbook::daemon {

namespace {

std::optional<uint64_t> read_free_bytes(const std::string& directory) {
  return journal::DirectoryStorage::at(directory).find_free_bytes();
}

}  // namespace

HostRoom read_host_room(const std::string& arena_directory, const std::string& journal_directory) {
  HostRoom room{.memory_free_bytes = arena::available_memory_bytes()};
  if (const auto in_directory = read_free_bytes(arena_directory))
    room.memory_free_bytes = std::min(*in_directory, room.memory_free_bytes.value_or(UINT64_MAX));
  if (journal_directory.empty()) return room;
  room.disk_free_bytes = read_free_bytes(journal_directory);
  if (const auto backup_ms = backup::read_backup_time(journal_directory))
    room.backup_age_ms = std::max<int64_t>(base::wall_clock_ms() - *backup_ms, 0);
  return room;
}

}  // namespace casbook::daemon
