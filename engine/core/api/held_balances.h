// A payment's record has the available balances, but the held ones have to be looked up.
#pragma once

#include <functional>

#include "api/core.h"
#include "book/accounts/slot_table.h"

#include <casbook/slots.h>

namespace casbook::api {

// Returns what the account held at that position, if that has not changed since.
inline std::optional<Amount> peek_held(const Core& core, Account account, Position at) {
  const auto now = commit::peek_word(core.store, core.tables.account(account.index), book::kHeld);
  return now.version <= at.value ? std::optional(static_cast<Amount>(now.value)) : std::nullopt;
}

// The holds that arrive with a slot change a held balance without a payment.
inline Position find_last_move(const Core& core, Account account) {
  const book::SlotTable slots(core.store);
  if (!slots.head().is_placed()) return {};
  return slots.changed_at(slot_of(AccountId{core.accounts.id_at(account.index)}));
}

// Sets `held_after` of consecutive lines of the account, which are oldest first. It calls `read`
// only for the last position, unless the account's slot has moved since the first.
inline void add_held_balances(const Core& core, Account account, std::span<HistoryLine> lines,
                              const std::function<std::optional<Amount>(Position)>& read) {
  const Position moved = find_last_move(core, account);
  std::optional<Amount> held;
  Position later;
  for (auto line = lines.rbegin(); line != lines.rend(); ++line) {
    const Position at = line->payment.position;
    if (later == Position{} || (at != later && at < moved)) {
      held = peek_held(core, account, at);
      if (!held) held = read(at);
    }
    later = at;
    line->held_after = held;
    if (held) *held -= line->held_change;
  }
}

}  // namespace casbook::api
