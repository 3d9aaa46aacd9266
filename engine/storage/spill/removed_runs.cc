#include "spill/removed_runs.h"

#include <vector>

#include "arena/spare_descriptors.h"

namespace casbook::spill {

void RemovedRuns::keep(const journal::DirectoryStorage& storage, const std::string& name,
                       int64_t now_ns) {
  constexpr size_t kDescriptorsMax = 48;
  constexpr size_t kDescriptorsOfFile = 2;
  constexpr uint64_t kFreeBytesPerKeptByte = 16;
  const std::lock_guard lock(mutex_);
  if (kept_.size() >= arena::count_spare_descriptors(kDescriptorsMax) / kDescriptorsOfFile) return;
  auto file = storage.open(name, journal::Storage::Access::read);
  if (!file || (*file)->bytes() < kKeptBytesMin) return;
  if ((*file)->bytes() > storage.find_free_bytes().value_or(0) / kFreeBytesPerKeptByte) return;
  kept_.push_back({std::move(*file), now_ns + kKeptNs});
}

void RemovedRuns::close_due(int64_t now_ns) {
  std::vector<std::unique_ptr<journal::File>> due;  // They are closed without the mutex.
  const std::lock_guard lock(mutex_);
  for (; !kept_.empty() && kept_.front().until_ns <= now_ns; kept_.pop_front())
    due.push_back(std::move(kept_.front().file));
}

}  // namespace casbook::spill
