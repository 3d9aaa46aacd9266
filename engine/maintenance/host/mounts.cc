#include "maintenance/host/mounts.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <sstream>

#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>

namespace casbook::daemon {

namespace {

constexpr int kOverlaysMax = 8;  // the deepest nesting that is followed

// proc(5): ID PARENT MAJOR:MINOR ROOT POINT OPTIONS FIELDS... - TYPE SOURCE SUPER-OPTIONS
std::optional<Mount> mount_of(const struct stat& status) {
  const std::string device =
      std::to_string(major(status.st_dev)) + ":" + std::to_string(minor(status.st_dev));
  std::ifstream mounts("/proc/self/mountinfo");
  for (std::string line; std::getline(mounts, line);) {
    std::istringstream words(line);
    std::string word, found;
    words >> word >> word >> found;
    if (found != device) continue;
    while (words >> word && word != "-") continue;
    Mount mount;
    words >> mount.type >> mount.source >> mount.options;
    return mount;
  }
  return std::nullopt;
}

std::string upper_directory(const std::string& options) {
  constexpr std::string_view kKey = "upperdir=";
  const size_t at = options.find(kKey);
  if (at == std::string::npos) return {};
  const size_t begin = at + kKey.size();
  return options.substr(begin, options.find(',', begin) - begin);
}

bool is_ram_disk(const std::string& source) {
  return source.starts_with("/dev/ram") || source.starts_with("/dev/zram");
}

// Returns the second word of each line, as in /etc/fstab and /proc/self/mounts.
std::vector<std::string> list_mount_points(const char* table) {
  std::vector<std::string> points;
  std::ifstream lines(table);
  for (std::string line; std::getline(lines, line);) {
    std::string device;
    std::string point;
    std::istringstream(line) >> device >> point;
    if (!device.starts_with('#') && point.starts_with('/')) points.push_back(point);
  }
  return points;
}

}  // namespace

std::optional<Mount> find_mount(const std::string& path) {
  struct stat status{};
  return stat(path.c_str(), &status) == 0 ? mount_of(status) : std::nullopt;
}

bool is_remote(const Mount& mount) {
  constexpr std::array kTypes{"nfs", "cifs", "smb", "9p", "fuse", "virtiofs"};
  return std::ranges::any_of(kTypes,
                             [&](const char* type) { return mount.type.starts_with(type); });
}

std::string memory_under(std::string path) {
  for (int i = 0; i < kOverlaysMax; ++i) {
    struct statfs system;
    struct stat status;
    if (statfs(path.c_str(), &system) != 0 || stat(path.c_str(), &status) != 0) return {};
    const auto type = static_cast<unsigned long>(system.f_type);
    if (type == TMPFS_MAGIC) return "a tmpfs";
    if (type == RAMFS_MAGIC) return "a ramfs";
    const auto mount = mount_of(status);
    if (!mount) return {};
    if (is_ram_disk(mount->source)) return "the RAM disk " + mount->source;
    if (mount->type != "overlay") return {};
    path = upper_directory(mount->options);
    if (path.empty()) return {};
  }
  return {};
}

std::string find_unmounted_point(const std::string& path) {
  const std::vector<std::string> mounted = list_mount_points("/proc/self/mounts");
  for (std::string point : list_mount_points("/etc/fstab")) {
    // Resolving it could wait for a file server that has nothing to do with the path.
    while (point.ends_with('/')) point.pop_back();
    if (!point.empty() && is_within(path, point) && std::ranges::count(mounted, point) == 0)
      return point;
  }
  return {};
}

uint64_t find_directory_capacity(const std::string& directory) {
  std::error_code ignored;
  const uint64_t capacity = std::filesystem::space(directory, ignored).capacity;
  return capacity == 0 ? UINT64_MAX : capacity;
}

std::string resolve_path(const std::string& path) {
  std::error_code ignored;
  const auto inner = std::filesystem::absolute(path, ignored) / "any";
  const auto resolved = std::filesystem::weakly_canonical(inner, ignored);
  return (resolved.empty() ? inner : resolved).parent_path();
}

bool is_within(const std::string& path, const std::string& directory) {
  return (path + "/").starts_with(directory + "/");
}

}  // namespace casbook::daemon
