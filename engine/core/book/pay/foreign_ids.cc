#include "book/pay/foreign_ids.h"

#include "base/error.h"

namespace casbook::book {

Result<void> check_foreign_use(const PaymentIds& ids, const SlotCheck& slots, const PaymentId& id,
                               PayerSlot slot) {
  if (!slot || !slots.is_placed()) return {};
  const auto use = ids.find(id, {*slot, slots.head().placed, IdScope::kOthers});
  if (!use && !slots.head().awaits_ids) return {};
  if (is_unreadable(use)) return spill_unreadable();
  if (auto served = slots.admit_new_id(*slot); !served || !use) return served;
  Error conflict = foreign_use_error();
  conflict.position = use->position;
  conflict.time_ms = use->time_ms;
  return conflict;
}

Error foreign_use_error() {
  return base::error_of(Code::payment_conflict, "differs in: the first debited account");
}

}  // namespace casbook::book
