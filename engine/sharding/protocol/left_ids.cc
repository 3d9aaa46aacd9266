#include "protocol/left_ids.h"

#include "base/error.h"
#include "protocol/inheritance.h"
#include "slots/slot_store.h"

namespace casbook::sharding {

Result<void> LeftIdFetch::advance() {
  const book::SlotTable& table = session_.slots();
  for (; request_.group <= kGroupsMax; request_ = {request_.group + 1}) {
    const uint32_t keeper = find_keeper(table, request_.group);
    const bool is_pending = request_.last_lsn != 0 && request_.group != table.own_group();
    if (keeper != 0 && is_pending) return fetch_page(keeper);
  }
  return session_.edit(
      [](book::SlotEdit& edit) { return std::exchange(edit.head().awaits_ids, false); });
}

Result<void> LeftIdFetch::fetch_page(uint32_t keeper) {
  constexpr std::chrono::seconds kPageTimeout{5};
  if (std::exchange(keeper_, keeper) != keeper) request_.last_lsn = UINT64_MAX;
  request_.slots.clear();
  for (uint32_t slot = 0; slot < kSlotCount; ++slot)
    if (session_.slots().is_own(slot)) request_.slots.push_back(slot);
  const auto page = link_.ask(session_.core(), keeper, request_, kPageTimeout);
  if (!page) return page.error();
  if (!std::ranges::all_of(page->ids, &MovedId::is_sound))
    return base::bad_argument("malformed payment IDs from another group");
  const book::Move move = session_.slots().head().move;
  if (move.phase != book::MovePhase::none) return Code::slot_moving;
  SlotStore store(session_.writer(), session_.core().tables, move);
  if (auto added = store.add_left_ids(page->ids); !added) return added;
  request_.last_lsn = page->next_lsn;
  return {};
}

}  // namespace casbook::sharding
