// The operations that have a payment ID, for Session::submit() and Session::submit_linked().
//
//   session.submit(PaymentRequest::change_hold(auth, Payment(id), {.amount = 12'000}));
//   session.submit(PaymentRequest::sweep_and_close(
//       Payment(id).debit(wallet, kAmountUnlimited).credit(bank, kAmountUnlimited)));
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include <casbook/hold.h>
#include <casbook/payment.h>

namespace casbook {

// The maximum of a balancing payment that is to move everything.
constexpr Amount kAmountUnlimited = INT64_MAX;

// The kind of a request and its options. A retry must repeat every field except `original`, or it
// fails with payment_conflict.
struct PaymentTerms {
  PaymentKind kind = PaymentKind::payment;
  // The hold that is captured, changed or voided, or the payment that is refunded.
  PaymentId related{};
  std::chrono::milliseconds ttl{};        // of a hold, or of its change, where 0 keeps the expiry
  std::optional<Amount> amount{};         // as in Refund and HoldChange
  std::optional<PaymentInfo> original{};  // as in Refund
  bool keeps_hold = false;                // a capture leaves the rest of the hold open
  BalancedSide balanced = BalancedSide::none;
  bool closes_account = false;  // closes the account on the balanced side
};

// These functions only build a request, and never fail or block. Their comments describe what
// happens when it is submitted. The errors are in addition to those of Session::pay(), and are not
// recorded under the payment ID. Amounts are in minor units.
struct PaymentRequest {
  Payment payment;
  PaymentTerms terms;

  // Makes an ordinary payment, unless the terms specify another kind.
  // NOLINTNEXTLINE(google-explicit-constructor): a list may mix payments with other requests
  PaymentRequest(const Payment& sent, const PaymentTerms& with = {}) : payment(sent), terms(with) {}

  // Holds the payment's single debit for `ttl`. See Session::hold().
  static PaymentRequest hold(const Payment& payment, std::chrono::milliseconds ttl) {
    return {payment, {.kind = PaymentKind::hold, .ttl = ttl}};
  }
  // Pays from a hold, and makes the rest of it available. See Session::capture().
  static PaymentRequest capture(const PaymentId& hold, const Payment& payment) {
    return {payment, {.kind = PaymentKind::capture, .related = hold}};
  }
  // Refunds all or part of an earlier payment. See Session::refund().
  static PaymentRequest refund(const Refund& refund, const Payment& payment) {
    return {payment, {PaymentKind::refund, refund.of, {}, refund.amount, refund.original}};
  }

  // Works like capture(), but keeps the rest held. The hold ends only if nothing remains.
  static PaymentRequest capture_part(const PaymentId& hold, const Payment& payment) {
    return {payment, {.kind = PaymentKind::capture, .related = hold, .keeps_hold = true}};
  }
  // Raises, lowers or extends an open hold. `payment` has the change's own ID, and no postings. An
  // increase must pass the same checks as a new hold of the difference.
  // Errors: hold_missing, hold_ended, hold_exceeded if the new amount was already captured.
  static PaymentRequest change_hold(const PaymentId& hold, const Payment& payment,
                                    const HoldChange& change) {
    // In PaymentTerms, 0 keeps the expiry, so an explicit TTL of 0 becomes an invalid value.
    const std::chrono::milliseconds refused(-1);
    const auto ttl = change.ttl.value_or(refused).count() == 0
                         ? refused
                         : change.ttl.value_or(std::chrono::milliseconds(0));
    return {payment, {PaymentKind::hold_change, hold, ttl, change.amount}};
  }
  // Voids an open hold. `payment` has the void's own ID, and no postings. Unlike
  // Session::void_hold(), it fails with hold_ended if the hold was voided or has expired.
  static PaymentRequest void_hold(const PaymentId& hold, const Payment& payment) {
    return {payment, {.kind = PaymentKind::hold_void, .related = hold}};
  }

  // Moves as much as possible without taking the account on `side` past zero or its limit.
  // `payment` has one debit and one credit of the maximum. Receipt::moved is the amount, and may be
  // 0.
  static PaymentRequest balancing(const Payment& payment, BalancedSide side = BalancedSide::debit) {
    return {payment, {.balanced = side}};
  }
  // Works like balancing(), and closes the account on `side` in the same commit.
  // Errors: account_not_empty if any available or held money would remain.
  static PaymentRequest sweep_and_close(const Payment& payment,
                                        BalancedSide side = BalancedSide::debit) {
    return {payment, {.balanced = side, .closes_account = true}};
  }
};

}  // namespace casbook
