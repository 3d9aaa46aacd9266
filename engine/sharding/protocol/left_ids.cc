#include "protocol/left_ids.h"

#include "base/error.h"
#include "book/spill/spill_view.h"
#include "protocol/inheritance.h"
#include "slots/slot_store.h"

namespace casbook::sharding {

Result<void> LeftIdFetch::advance() {
  const book::SlotTable& table = session_.slots();
  for (; request_.group <= kGroupsMax; request_ = {request_.group + 1}) {
    const uint32_t keeper = find_keeper(table, request_.group);
    const bool is_pending = !request_.cursor.is_done() && request_.group != table.own_group();
    if (keeper != 0 && is_pending && !table.is_skipped(keeper)) return fetch_page(keeper);
  }
  return session_.edit(
      [](book::SlotEdit& edit) { return std::exchange(edit.head().awaits_ids, false); });
}

Result<void> LeftIdFetch::fetch_page(uint32_t keeper) {
  constexpr std::chrono::seconds kPageTimeout{5};
  if (std::exchange(keeper_, keeper) != keeper) request_.cursor = {};
  request_.slots.clear();
  for (uint32_t slot = 0; slot < kSlotCount; ++slot)
    if (session_.slots().is_own(slot)) request_.slots.push_back(slot);
  if (request_.slots.empty()) {
    request_.cursor.last_lsn = 0;
    return {};
  }
  const auto page = link_.ask(session_.core(), keeper, request_, kPageTimeout);
  if (!page)
    return base::reword(page.error(), page.error().detail +
                                          ". New payment IDs wait for its answer. If that group is "
                                          "lost, see casbook groups skip --help");
  if (!std::ranges::all_of(page->ids, &MovedId::is_sound) ||
      !std::ranges::all_of(page->slotless, &MovedId::is_sound))
    return base::bad_argument("malformed payment IDs from another group");
  const book::Move move = session_.slots().head().move;
  if (move.phase != book::MovePhase::none) return Code::slot_moving;
  SlotStore store(session_.writer(), session_.core().tables, move);
  if (auto added = store.add_left_ids(page->ids); !added) return added;
  // A group refuses an ID that any of its slots has used, so any slot can keep these.
  const book::PaymentIds& ids = session_.core().ids;
  for (MovedId id : page->slotless) {
    book::PaymentIds::Key key{.form = id.form};
    ids.hash_form(key);
    const auto use = ids.find(key);
    if (book::is_unreadable(use)) return book::spill_unreadable();
    if (use) continue;
    id.answer.content = uint64_t{request_.slots.front()} << book::kContentSlotShift;
    if (auto added = store.add_left_ids({&id, 1}); !added) return added;
  }
  request_.cursor = page->next;
  return {};
}

Result<void> skip_left_ids(PinnedSession& session, const SkipLeftIds& request) {
  if (request.group == 0 || request.group > kGroupsMax)
    return base::bad_argument("group: expected 1 to 32");
  return session.edit([&](book::SlotEdit& edit) {
    edit.put_skipped(request.group);
    return edit.head().awaits_ids;
  });
}

}  // namespace casbook::sharding
