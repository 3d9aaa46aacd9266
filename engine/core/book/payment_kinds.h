// What follows from the kind of a payment, for requests and for records alike.
#pragma once

#include <casbook/payment_request.h>

namespace casbook::book {

// Begins the ID of the account that stands for the accounts of the other groups in one ledger.
constexpr std::string_view kTransitPrefix = "casbook:transit:";

// In a sharded deployment, the slot to which a payment ID or a hold belongs. Without a value, the
// caller has not named it.
using PayerSlot = std::optional<uint32_t>;

// Returns whether money changes its owner. Such postings balance, and can be refunded or summed up.
constexpr bool is_transfer(PaymentKind kind) { return kind <= PaymentKind::refund; }

// Returns whether a request of this kind names a hold as `related`.
constexpr bool is_step_of_hold(PaymentKind kind) {
  return kind == PaymentKind::capture || kind == PaymentKind::hold_void ||
         kind == PaymentKind::hold_change;
}

inline bool is_given(const PaymentId& id) { return id.value.kind() != ExternalId::Kind::none; }

// An expiry, a move, and a void that was not sent under an ID of its own have the ID of their hold.
inline bool has_own_id(PaymentKind kind, const PaymentId& related) {
  const bool is_return = kind == PaymentKind::hold_void || kind == PaymentKind::hold_expiry ||
                         kind == PaymentKind::hold_move;
  return !is_return || is_given(related);
}
inline bool has_own_id(const PaymentInfo& payment) {
  return has_own_id(payment.kind, payment.related);
}

// A payment across groups ends a hold in the group where it began, whatever its kind, and none in
// the other group.
inline bool concerns_hold(const PaymentInfo& payment) {
  if (payment.counterparty.group != 0) return payment.hold.account.index != Account{}.index;
  return payment.kind != PaymentKind::payment && payment.kind != PaymentKind::refund;
}

// Precondition: concerns_hold().
inline const PaymentId& hold_id_of(const PaymentInfo& payment) {
  return is_step_of_hold(payment.kind) && is_given(payment.related) ? payment.related : payment.id;
}

// Returns the state in which an executed payment has left its hold. Precondition: concerns_hold().
inline HoldState hold_state_after(PaymentKind kind, bool keeps_hold, const HoldEffect& effect) {
  if (kind == PaymentKind::hold_void) return HoldState::voided;
  if (kind == PaymentKind::hold_expiry) return HoldState::expired;
  if (kind == PaymentKind::hold_move) return HoldState::moved;
  const bool has_rest = keeps_hold && effect.captured < effect.amount;
  return !is_transfer(kind) || has_rest ? HoldState::open : HoldState::captured;
}
inline HoldState hold_state_after(const PaymentInfo& payment) {
  return hold_state_after(payment.kind, payment.keeps_hold, payment.hold);
}

// Returns the terms with which a recorded payment was sent, except for the amount of a refund.
inline PaymentTerms terms_of(const PaymentInfo& payment) {
  PaymentTerms terms{.kind = payment.kind,
                     .related = payment.related,
                     .ttl = payment.ttl,
                     .keeps_hold = payment.keeps_hold,
                     .balanced = payment.balanced,
                     .closes_account = payment.closes_account};
  if (payment.kind == PaymentKind::hold_change && payment.asked != 0) terms.amount = payment.asked;
  return terms;
}

inline Refund refund_of(const PaymentTerms& terms) {
  return {terms.related, terms.amount, terms.original};
}

// Returns what Receipt::moved is for a recorded payment.
inline std::optional<Amount> moved_by(const PaymentInfo& payment) {
  if (!payment.executed || payment.balanced == BalancedSide::none) return std::nullopt;
  return payment.postings[0].amount;
}

inline const PaymentTerms kPlainTerms{};

// A stored record may have a payment across groups as the capture of the hold that has its ID.
inline void correct_kind_of_half(PaymentInfo& payment) {
  const bool is_own_capture = payment.kind == PaymentKind::capture && payment.related == payment.id;
  if (payment.counterparty.group == 0 || !is_own_capture) return;
  payment.kind = PaymentKind::payment;
  payment.related = {};
}

inline bool is_booked_elsewhere(const PaymentInfo& payment, size_t posting) {
  return payment.remote_accounts[posting][0] != 0;
}
inline void name_remote_account(PaymentInfo& payment, size_t posting, std::string_view account) {
  account.copy(payment.remote_accounts[posting].data(), kAccountIdBytesMax);
}
// Returns the account that the caller has named in a posting. `booked` is the ID of its handle.
inline std::string name_party(const PaymentInfo& payment, size_t posting, std::string booked) {
  if (is_booked_elsewhere(payment, posting)) return payment.remote_accounts[posting].data();
  return booked;
}

}  // namespace casbook::book
