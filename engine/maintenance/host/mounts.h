// Finds out what kind of storage is under a path.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace casbook::daemon {

struct Mount {
  std::string type, source, options;
};

std::optional<Mount> find_mount(const std::string& path);
// Returns whether another host or process answers for the file system.
bool is_remote(const Mount& mount);
// Describes the memory-backed storage under `path`, or returns "" if none is detected.
std::string memory_under(std::string path);
// Returns a mount point above the resolved `path` that /etc/fstab lists and that is not mounted.
std::string find_unmounted_point(const std::string& path);
// Returns the size of the file system in bytes, or the largest number if it is not known.
uint64_t find_directory_capacity(const std::string& directory);

// Returns the absolute path without links or a final slash. It need not exist.
std::string resolve_path(const std::string& path);
// Precondition: both paths are resolved.
bool is_within(const std::string& path, const std::string& directory);

}  // namespace casbook::daemon
