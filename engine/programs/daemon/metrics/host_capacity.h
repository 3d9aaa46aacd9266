// What a book may still take of its host, and when it was last backed up.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace casbook::daemon {

// A figure is absent if this process cannot read it.
struct HostCapacity {
  std::optional<uint64_t> disk_free_bytes{};    // on the journal's disk
  std::optional<uint64_t> memory_free_bytes{};  // in the arena's directory, the cgroup and the host
  std::optional<int64_t> backup_age_ms{};       // also absent if there was no backup
};

// `journal_directory` is empty for a book without a journal.
HostCapacity read_host_capacity(const std::string& arena_directory,
                                const std::string& journal_directory);

}  // namespace casbook::daemon
