// A payment's record has the available balances, but the held ones have to be looked up.
#pragma once

#include <functional>

#include "api/core.h"
#include "book/accounts/slot_table.h"
#include "book/posting_sums.h"

#include <casbook/slots.h>

namespace casbook::api {

// Returns what the account held at that position, if that has not changed since.
inline std::optional<Amount> peek_held(const Core& core, Account account, Position at) {
  const auto now = commit::peek_word(core.store, core.tables.account(account.index), book::kHeld);
  return now.version <= at.value ? std::optional(static_cast<Amount>(now.value)) : std::nullopt;
}

// Sets `held_after` of consecutive lines of an account, which are oldest first. It goes back from
// the last line by the sum of available and held, which the holds without a line leave unchanged.
inline void add_held_balances(std::span<HistoryLine> lines, Amount last_held) {
  CASBOOK_ASSERT(!lines.empty());
  book::WideAmount total = book::WideAmount{lines.back().available_after} + last_held;
  for (auto line = lines.rbegin(); line != lines.rend(); ++line) {
    line->held_after = static_cast<Amount>(total - line->available_after);
    total -= book::WideAmount{line->change} + line->held_change;
  }
}

// Calls `read` for the last line's position if the held balance has changed since.
inline void add_held_balances(const Core& core, Account account, std::span<HistoryLine> lines,
                              const std::function<std::optional<Amount>(Position)>& read) {
  if (lines.empty()) return;
  std::optional<Amount> held = peek_held(core, account, lines.back().payment.position);
  if (!held) held = read(lines.back().payment.position);
  if (held) add_held_balances(lines, *held);
}

}  // namespace casbook::api
