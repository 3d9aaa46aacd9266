#include "base/clock.h"

#include <array>
#include <cstdio>
#include <cstring>
#include <string_view>

#include <unistd.h>

namespace casbook::base {
namespace {

// Returns the name of a namespace, or an empty string if the kernel has no such namespaces.
std::string_view link_of(const char* path, std::array<char, 64>& text) {
  const ssize_t bytes = readlink(path, text.data(), text.size());
  return {text.data(), bytes > 0 ? static_cast<size_t>(bytes) : 0};
}

// The file of offsets describes the process's children. Returns whether it also applies to the
// process itself, which is false once it has created a new namespace for them.
bool is_told_of_this_process() {
  std::array<char, 64> own, of_children;
  return link_of("/proc/self/ns/time", own) ==
         link_of("/proc/self/ns/time_for_children", of_children);
}

[[maybe_unused]] const bool kIsRead = (read_namespace_offsets(), true);

}  // namespace

void read_namespace_offsets() {
  std::FILE* const file = std::fopen("/proc/self/timens_offsets", "re");
  if (!file) return;  // a kernel without time namespaces
  char clock[16];
  long long seconds = 0, ns = 0;
  NamespaceOffsets offsets;
  while (std::fscanf(file, "%15s %lld %lld", clock, &seconds, &ns) == 3) {
    int64_t& offset = std::strcmp(clock, "boottime") == 0 ? offsets.boot_ns : offsets.monotonic_ns;
    offset = seconds * 1'000'000'000 + ns;
  }
  std::fclose(file);
  if (!is_told_of_this_process()) return;
  __atomic_store_n(&namespace_offsets.boot_ns, offsets.boot_ns, __ATOMIC_RELAXED);
  __atomic_store_n(&namespace_offsets.monotonic_ns, offsets.monotonic_ns, __ATOMIC_RELAXED);
}

}  // namespace casbook::base
