#include "book/accounts/shown_payments.h"

#include "book/accounts/hold_table.h"

namespace casbook::book {

bool is_step_of_crossing(const Tables& tables, const log::Record& record) {
  const auto has_payee_group = [](uint64_t info) {
    HoldCell cell;
    cell.image.value[kHoldInfo] = info;
    return cell.is_open() && cell.payee_group() != 0;
  };
  return std::ranges::any_of(
      std::span(record.changes, record.change_count), [&](const log::Change& change) {
        return change.unit() >= tables.hold(0) && change.word() == kHoldInfo && change.writes() &&
               change.unit() < tables.hold(tables.reserved_hold_cells()) &&
               (has_payee_group(change.old_value) || has_payee_group(change.new_value));
      });
}

bool hide_internal_hold(PaymentInfo& payment) {
  if (!is_transfer(payment.kind)) return false;
  if (payment.kind == PaymentKind::capture && payment.related != payment.id) return true;
  payment.hold = {};
  if (payment.kind == PaymentKind::capture) {  // as a stored record may have it
    payment.kind = PaymentKind::payment;
    payment.related = {};
  }
  return true;
}

std::vector<PaymentInfo> read_shown_payments(const Tables& tables, const log::Record& record) {
  std::vector<PaymentInfo> payments = read_payments(tables, record);
  if (payments.empty() || !is_step_of_crossing(tables, record)) return payments;
  if (!hide_internal_hold(payments.back())) return {};
  return {payments.back()};
}

// A hold that a caller places also stores its ID.
bool is_step_of_move(const Tables& tables, const log::Record& record, const PaymentInfo& payment) {
  const auto stores_id = [&](const log::Change& change) {
    return change.unit() >= tables.payments(0) &&
           change.unit() < tables.payments(tables.payment_buckets());
  };
  if (std::ranges::any_of(std::span(record.changes, record.change_count), stores_id)) return false;
  return payment.kind == PaymentKind::hold || payment.kind == PaymentKind::hold_move ||
         (payment.counterparty.group == 0 && payment.id.value.text() == kSlotMoveId);
}

}  // namespace casbook::book
