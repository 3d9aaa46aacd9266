// Anything that is done under a payment ID, for Session::submit() and Session::submit_linked().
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

// What a request does beside its postings. All but `original` is content of its payment ID.
struct PaymentTerms {
  PaymentKind kind = PaymentKind::payment;
  // The hold that is captured, changed or voided, or the payment that is refunded.
  PaymentId related{};
  std::chrono::milliseconds ttl{};        // of a hold, or of its change, where 0 keeps the expiry
  std::optional<Amount> amount{};         // as in Refund and HoldChange
  std::optional<PaymentInfo> original{};  // as in Refund
  bool keeps_hold = false;                // of a capture
  BalancedSide balanced = BalancedSide::none;
  bool closes_account = false;  // the one on the balanced side
};

struct PaymentRequest {
  Payment payment;
  PaymentTerms terms;

  // NOLINTNEXTLINE(google-explicit-constructor): a list may mix payments with other requests
  PaymentRequest(const Payment& sent, const PaymentTerms& with = {}) : payment(sent), terms(with) {}

  // These three are as the calls of Session with the same names.
  static PaymentRequest hold(const Payment& payment, std::chrono::milliseconds ttl) {
    return {payment, {.kind = PaymentKind::hold, .ttl = ttl}};
  }
  static PaymentRequest capture(const PaymentId& hold, const Payment& payment) {
    return {payment, {.kind = PaymentKind::capture, .related = hold}};
  }
  static PaymentRequest refund(const Refund& refund, const Payment& payment) {
    return {payment, {PaymentKind::refund, refund.of, {}, refund.amount, refund.original}};
  }

  // As capture(), but the rest stays held. The hold ends only if no rest is left.
  static PaymentRequest capture_part(const PaymentId& hold, const Payment& payment) {
    return {payment, {.kind = PaymentKind::capture, .related = hold, .keeps_hold = true}};
  }
  // Raises, lowers or extends an open hold. `payment` has the change's own ID, and no postings.
  // A raise is judged as a hold of the difference would be.
  // Also, not recorded: hold_missing, hold_ended; hold_exceeded if so much was captured already.
  static PaymentRequest change_hold(const PaymentId& hold, const Payment& payment,
                                    const HoldChange& change) {
    // A TTL of 0 must be refused, and not be taken for none.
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

  // `payment` has one debit and one credit of the most that is to move. It moves less, or nothing,
  // where the account on that side would otherwise pass zero or its limit. See Receipt::moved.
  static PaymentRequest balancing(const Payment& payment, BalancedSide side = BalancedSide::debit) {
    return {payment, {.balanced = side}};
  }
  // As balancing(), and closes the account on that side in the same commit.
  // Also, not recorded: account_not_empty if any money would be left in it, available or held.
  static PaymentRequest sweep_and_close(const Payment& payment,
                                        BalancedSide side = BalancedSide::debit) {
    return {payment, {.balanced = side, .closes_account = true}};
  }
};

}  // namespace casbook
