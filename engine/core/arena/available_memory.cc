#include "arena/available_memory.h"

#include <algorithm>
#include <cstdlib>
#include <fstream>

namespace casbook::arena {
namespace {

using KnownBytes = std::optional<uint64_t>;

KnownBytes read_labelled(const std::string& path, const std::string& label) {
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);)
    if (line.starts_with(label)) return std::strtoull(&line[label.size()], nullptr, 10);
  return std::nullopt;
}

KnownBytes least_of(KnownBytes a, KnownBytes b) { return !a || (b && *b < *a) ? b : a; }

KnownBytes left_in_cgroup(const std::string& folder, bool is_v2) {
  constexpr uint64_t kReserveBytesMax = 32 << 20;
  uint64_t limit = 0;
  if (!(std::ifstream(folder + (is_v2 ? "/memory.max" : "/memory.limit_in_bytes")) >> limit))
    return std::nullopt;  // no such file, or "max"
  uint64_t taken = std::min(kReserveBytesMax, limit / 4);
  for (const char* label : {is_v2 ? "anon " : "total_rss ", is_v2 ? "shmem " : "total_shmem "})
    taken += read_labelled(folder + "/memory.stat", label).value_or(0);
  return limit - std::min(limit, taken);
}

}  // namespace

std::optional<uint64_t> available_memory_bytes() {
  KnownBytes of_host = read_labelled("/proc/meminfo", "MemAvailable:");
  if (of_host) *of_host *= 1024;
  return least_of(of_host, cgroup_memory_bytes());
}

std::optional<uint64_t> cgroup_memory_bytes(const std::string& root) {
  KnownBytes least;
  std::ifstream groups(root + "/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    const bool is_v2 = line.starts_with("0::/");
    if (!is_v2 && line.find(":memory:/") == line.npos) continue;
    const std::string mount = root + (is_v2 ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory");
    // Up to the mount itself, where a container finds its own group.
    for (std::string path = line.substr(line.find('/')) + "/"; !path.empty();) {
      path.erase(path.rfind('/'));
      least = least_of(least, left_in_cgroup(mount + path, is_v2));
    }
  }
  return least;
}

}  // namespace casbook::arena
