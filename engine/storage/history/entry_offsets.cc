#include "history/entry_offsets.h"

#include <algorithm>
#include <map>

namespace casbook::past {

std::shared_ptr<EntryOffsets> EntryOffsets::share(const std::string& journal_directory) {
  static std::mutex mutex;
  static std::map<std::string, std::weak_ptr<EntryOffsets>> tables;
  const std::lock_guard lock(mutex);
  std::erase_if(tables, [](const auto& table) { return table.second.expired(); });
  std::weak_ptr<EntryOffsets>& known = tables[journal_directory];
  auto table = known.lock();
  if (!table) table = std::make_shared<EntryOffsets>();
  known = table;
  return table;
}

void EntryOffsets::note(const journal::Entry& entry) {
  // They take 4 MiB, and cover at least the GiB of journal between two checkpoints.
  constexpr size_t kPlacesMax = 1 << 18;
  const std::lock_guard lock(mutex_);
  if (!places_.empty() && entry.header.first_lsn <= places_.back().first_lsn) return;
  if (places_.size() == kPlacesMax) places_.pop_front();
  places_.push_back({entry.header.first_lsn, entry.offset});
}

uint64_t EntryOffsets::find(uint64_t lsn) const {
  const std::lock_guard lock(mutex_);
  const auto after = std::ranges::upper_bound(places_, lsn, {}, &Place::first_lsn);
  return after == places_.begin() ? 0 : std::prev(after)->offset;
}

}  // namespace casbook::past
