#include "crossing/order.h"

#include "base/error.h"
#include "book/accounts/reading.h"
#include "book/accounts/slot_check.h"
#include "book/pay/money_rules.h"
#include "book/pay/refunded_sums.h"

namespace casbook::sharding {

uint64_t Order::content() const {
  uint64_t names[kPaymentPostingsMax] = {};
  for (uint32_t i = 0; i < payment.posting_count(); ++i) names[i] = book::name_of(accounts[i]);
  const uint64_t placed = book::placed_content(payment, names, relation);
  return payment.posting_count() != 0 ? placed : placed | uint64_t{slot} << book::kContentSlotShift;
}

std::optional<Result<Receipt>> find_answer(const api::Core& core, const Order& order) {
  book::PaymentIds::Key key;
  core.ids.make_key(order.payment.id(), key);
  if (!core.ids.find(key)) return std::nullopt;
  book::SlotCheck slots(core.store, core.tables);
  slots.begin();
  const uint64_t content = order.content();
  const auto found = core.ids.find(key, slots.scope_of(book::slot_in_content(content)));
  if (!found) return std::nullopt;
  const book::IdAnswer answer = slots.recognise(core.ids, key, *found, content, content);
  if (answer.code == book::kUnreadable) return book::spill_unreadable();
  Error refusal{.code = static_cast<Code>(answer.code),
                .position = answer.position,
                .time_ms = answer.time_ms};
  if (answer.content != content) return refusal.code = Code::payment_conflict, refusal;
  const book::SlotTable table(core.store);
  // Each ledger has a debit, so it does no harm that only the payee's group can judge its credit.
  const auto read_traits = [&](uint32_t posting) -> uint64_t {
    const bool is_served =
        table.state(slot_of(order.accounts[posting])).group == slots.head().group;
    const bool is_credit = order.payment.postings()[posting].side == Side::credit;
    if (is_credit && (!is_served || answer.code == book::kCrossing)) return 0;
    const auto account = core.accounts.find(order.accounts[posting]);
    return account ? book::peek_traits(core.store, core.tables, account->index) : 0;
  };
  if (auto same = book::check_retried_ledgers(order.payment, answer, read_traits); !same)
    return same.error();
  if (answer.code == book::kCrossing) return Code::outcome_unknown;
  if (answer.code == 0) return Receipt{{answer.position}, answer.time_ms, true};
  if (slots.head().awaits_ids) return book::awaiting_ids_refusal();
  refusal.replayed = refusal.recorded = true;
  return refusal;
}

}  // namespace casbook::sharding
