#include "service/ledger_service.h"

#include "api/book_impl.h"
#include "book/accounts/payment_record.h"
#include "book/accounts/slot_table.h"
#include "service/requests/request_fields.h"

namespace casbook::service {

Result<book::PayerSlot> find_slot_of_id(const api::Core& core, const PaymentId& id) {
  const book::SlotHead head = book::SlotTable(core.store).head();
  book::PayerSlot slot;
  while (head.is_placed() && slot != kSlotCount) {
    const auto use =
        core.ids.find(id, {slot.value_or(kSlotCount), head.placed, book::IdScope::kOthers});
    if (book::is_unreadable(use)) return book::spill_unreadable();
    if (!use) break;
    slot = slot ? kSlotCount : book::slot_in_content(use->content);
  }
  return slot;
}

bool LedgerService::is_sharded() const {
  return local() && book::SlotTable(BookAccess::core_of(*local())->store).own_group() != 0;
}

std::optional<AccountId> LedgerService::find_payer(const PaymentId& id) const {
  for (const auto& [named, payer] : payers_)
    if (named == id) return payer;
  return std::nullopt;
}

book::PayerSlot LedgerService::find_slot(const PaymentId& id) const {
  const auto payer = find_payer(id);
  return payer ? book::PayerSlot(slot_of(*payer)) : std::nullopt;
}

Result<HoldInfo> LedgerService::void_hold(const PaymentId& id) {
  // The result is the hold, so a gateway's user who may not read it is refused before the change.
  if (const auto before = hold(id);
      !before && !local() && before.error().code != Code::hold_missing)
    return before.error();
  NamedRequest request(PaymentKind::hold_void, id);
  request.account = find_payer(id);
  const auto voided = submit({&request, 1}, false);
  return voided ? hold(id) : voided.error();
}

Error LedgerService::explain_conflict(const NamedRequest& request, Error error) {
  if (error.code != Code::payment_conflict) return error;
  const bool is_bare = error.detail.empty();
  if (is_bare ? conflict_searches_left_ == 0 : error.reason != base::Reason::other_user_data)
    return error;
  conflict_searches_left_ -= is_bare;
  const auto first = find_recent(request.id());
  if (!first || !first->payment.record_held) {
    if (is_bare && (first || first.error().code != Code::no_permission))
      error.detail =
          "the accounts, amount, code, time or reference differ from the first payment, whose "
          "record is no longer kept";
    return error;
  }
  const Error difference =
      is_bare ? book::describe_conflict({request.payment, 0, request.terms}, first->payment)
              : error;
  error.detail = difference.detail;
  const auto now = format_order_time(request.payment.user_data());
  const auto then = format_order_time(first->payment.user_data);
  if (difference.reason == base::Reason::other_user_data && now && then)
    error.detail = "differs in: time: first " + (then->empty() ? "none" : *then) + ", now " +
                   (now->empty() ? "none" : *now);
  return error;
}

}  // namespace casbook::service
