#include "history/account_ownership.h"

#include "base/error.h"
#include "book/accounts/reading.h"
#include "book/accounts/slot_check.h"
#include "history/account_page.h"

namespace casbook::history {

// Each change of the table of slots names the one before it, so this reads only a few records. A
// move opens the account before its slot arrives, so nothing before the opening matters.
Result<book::OwnershipHistory> read_ownership(Timeline& timeline, Account account) {
  const api::Core& core = timeline.core();
  const book::SlotTable table(core.store);
  const uint64_t traits = book::peek_traits(core.store, core.tables, account.index);
  book::OwnershipHistory ownership{.unbroken_after = timeline.runs().back().first - 1};
  const uint32_t group = table.own_group();
  if ((traits & (book::kNamed | book::kTransit)) != book::kNamed) {
    ownership.begin(group, 0);
    return ownership;
  }
  const uint32_t slot = book::slot_in_traits(traits);
  const book::SlotState state = table.state(slot);
  const uint64_t first_lsn = find_account_records(core, account.index).first;
  std::vector<book::Handover> handovers;
  uint64_t lsn = table.changed_at(slot).lsn();
  while (lsn >= first_lsn && timeline.has({lsn, lsn})) {
    const auto read = timeline.read(Range{lsn, lsn}, [&](const log::Record& record) {
      for (const book::Handover& handover : table.list_handovers(record))
        if (handover.slot == slot) handovers.insert(handovers.begin(), handover);
      lsn = table.find_earlier_change(slot, record).lsn();
      return false;
    });
    if (!read) return read.error();
  }
  if (lsn >= first_lsn) ownership.unknown_until = lsn;
  if (handovers.empty() && state.group == group) ownership.begin(group, state.epoch);
  for (const book::Handover& handover : handovers) ownership.add(group, handover);
  return ownership;
}

Result<book::OwnershipInterval> find_ownership_interval(const book::OwnershipHistory& ownership,
                                                        uint64_t lsn) {
  for (const book::OwnershipInterval& interval : ownership.known)
    if (interval.has(lsn)) return interval;
  if (lsn <= ownership.unknown_until) return Code::past_missing;
  std::string text = "the account was in another group for some of that time. Ask a gateway";
  if (!ownership.known.empty() && ownership.known.back().next_epoch == 0)
    text += ", or begin after the time " + std::to_string(ownership.known.back().began_ms) + " ms";
  return base::error_of(Code::slot_moved, text);
}

}  // namespace casbook::history
