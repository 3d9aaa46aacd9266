#include "api/forward/dead_holders.h"

#include <algorithm>

namespace casbook::api {

namespace {

constexpr uint64_t kCellsPerScan = 1024;
constexpr uint64_t kCellsInUrgentScan = 32 * kCellsPerScan;

}  // namespace

void DeadHolders::look(const Core& core) {
  const lease::Table table(core.store);
  urgent_cells_ = std::min(urgent_cells_, table.count());
  uint64_t cells = std::min(table.count(), urgent_cells_ != 0 ? kCellsInUrgentScan : kCellsPerScan);
  if (role_of(core) != arena::ReplicaRole::following) cells = 0;
  urgent_cells_ -= std::min(urgent_cells_, cells);
  std::optional<arena::HolderProbe> probe;
  lease::Slot slot;
  for (; cells > 0; --cells) {
    next_cell_ = (next_cell_ + 1) % table.count();
    const lease::Unit unit = table.at(next_cell_);
    if (!arena::is_host_holder(commit::peek_word(core.store, unit, lease::kHolder).value)) continue;
    slot.read(core.store, nullptr, unit);
    if (!probe) probe.emplace(*core.mapping);
    if (!probe->is_dead(slot.holder())) continue;
    const Lease lease = slot.lease();
    CallPtr& call = freeing_[{lease.place, lease.token}];
    if (!call) call = caller_.submit(FreeCall{lease}, {deadline_after(kForwardTimeout)});
  }
  if (caller_.is_idle()) return;
  caller_.advance(&core);
  std::erase_if(freeing_, [](const auto& entry) { return entry.second->is_done(); });
}

}  // namespace casbook::api
