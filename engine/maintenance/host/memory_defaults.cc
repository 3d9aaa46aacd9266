#include "maintenance/host/memory_defaults.h"

#include <algorithm>

#include "arena/available_memory.h"
#include "base/assert.h"
#include "maintenance/host/mounts.h"

namespace casbook::daemon {

uint64_t find_book_memory(const std::string& arena_directory) {
  return std::min(arena::total_memory_bytes() / 2, find_directory_capacity(arena_directory));
}

uint64_t choose_memory_max(const std::string& arena_directory, uint64_t book_count) {
  CASBOOK_ASSERT(book_count != 0);
  constexpr uint64_t kMib = 1 << 20;
  constexpr uint64_t kGib = 1 << 30;
  const uint64_t memory = find_book_memory(arena_directory) / book_count;
  const uint64_t usual = std::max(memory / 2, 2 * kGib) / kGib * kGib;
  const uint64_t capacity = find_directory_capacity(arena_directory) / book_count;
  return std::clamp(capacity / 2 / kMib * kMib, kMib, usual);
}

void complete_memory_max(Config& config) {
  if (config.memory_bytes_max != 0) return;
  config.memory_bytes_max = choose_memory_max(config.create.directory);
  config.omits_memory_max = true;
}

}  // namespace casbook::daemon
