#include "service/hold_history.h"

#include "base/assert.h"

namespace casbook::service {

std::optional<HoldInfo> find_hold_of(LedgerService& book, const PaymentInfo& placing,
                                     bool may_search) {
  CASBOOK_ASSERT(placing.executed && placing.kind == PaymentKind::hold);
  // A hold that has come from another group keeps its time, but has another position.
  if (const auto hold = book.hold(placing.id);
      hold && (hold->placed == placing.position || hold->placed_ms == placing.time_ms))
    return *hold;
  if (!may_search) return std::nullopt;
  std::optional<HoldInfo> ended;
  const auto take = [&](const PaymentInfo& step) {
    if (!step.executed || step.position <= placing.position || !book::concerns_hold(step) ||
        book::hold_id_of(step) != placing.id ||
        step.hold.account.index != placing.postings[0].account.index)
      return true;
    if (step.kind == PaymentKind::hold) return false;  // The ID names another hold from here on.
    if (book::hold_state_after(step) == HoldState::open) return true;
    ended = HoldInfo{.id = placing.id,
                     .account = placing.postings[0].account,
                     .state = book::hold_state_after(step),
                     .amount = step.hold.amount,
                     .captured = step.hold.captured,
                     .code = placing.code,
                     .placed_ms = placing.time_ms,
                     .ended_ms = step.time_ms,
                     .placed = placing.position,
                     .ended = step.position};
    return false;
  };
  // The payment is shown without the state if the history cannot be read.
  (void)book.search_payments({.id = placing.id}, {[] {}, take});
  return ended;
}

}  // namespace casbook::service
