#include "arena/available_memory.h"

#include <algorithm>
#include <cstdlib>
#include <fstream>

#include <linux/magic.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "base/error.h"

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

KnownBytes left_in_cgroup(const std::string& folder, const char* limit_file, bool is_v2) {
  constexpr uint64_t kReserveBytesMax = 32 << 20;
  uint64_t limit = 0;
  if (!(std::ifstream(folder + limit_file) >> limit))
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

std::optional<uint64_t> cgroup_memory_bytes(const std::string& root, MemoryLimit limit) {
  KnownBytes least;
  std::ifstream groups(root + "/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    const bool is_v2 = line.starts_with("0::/");
    if (!is_v2 && line.find(":memory:/") == line.npos) continue;
    const std::string mount = root + (is_v2 ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory");
    // Up to the mount itself, where a container finds its own group.
    for (std::string path = line.substr(line.find('/')) + "/"; !path.empty();) {
      path.erase(path.rfind('/'));
      const char* const hard_limit = is_v2 ? "/memory.max" : "/memory.limit_in_bytes";
      least = least_of(least, left_in_cgroup(mount + path, hard_limit, is_v2));
      if (limit == MemoryLimit::high)
        least = least_of(least, left_in_cgroup(mount + path, "/memory.high", is_v2));
    }
  }
  return least;
}

uint64_t total_memory_bytes() {
  const auto of_host = static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES) * getpagesize());
  return std::min(of_host, cgroup_memory_bytes({}, MemoryLimit::high).value_or(of_host));
}

Result<void> expect_memory(const std::string& directory, uint64_t bytes, MemoryLimit limit) {
  const auto refuse = [bytes](uint64_t free_bytes, const std::string& where) {
    return base::error_of(Code::no_memory, "the book needs " + std::to_string((bytes >> 20) + 1) +
                                               " MiB more, but " + std::to_string(free_bytes >> 20) +
                                               " MiB are free " + where);
  };
  struct statfs found {};
  if (statfs(directory.c_str(), &found) != 0) return {};
  const uint64_t in_directory = found.f_bavail * static_cast<uint64_t>(found.f_bsize);
  if (found.f_blocks != 0 && in_directory < bytes) return refuse(in_directory, "in " + directory);
  if (found.f_type == HUGETLBFS_MAGIC) return {};
  if (const uint64_t left = cgroup_memory_bytes({}, limit).value_or(bytes); left < bytes)
    return refuse(left, "within memory.max and memory.high of the cgroup");
  const uint64_t on_host = available_memory_bytes().value_or(bytes);
  return on_host < bytes ? refuse(on_host, "on the host") : Result<void>();
}

}  // namespace casbook::arena
