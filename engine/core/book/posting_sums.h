// Arithmetic on postings, for the engine and the programs alike.
#pragma once

#include <algorithm>
#include <span>

#include <casbook/audit.h>
#include <casbook/payment.h>

#include "book/payment_kinds.h"

namespace casbook::book {

__extension__ using WideAmount = __int128;

inline std::span<const Posting> postings_of(const Payment& payment) {
  return {payment.postings().data(), std::min(payment.posting_count(), kPaymentPostingsMax)};
}
inline std::span<const Posting> postings_of(const PaymentInfo& payment) {
  return {payment.postings.data(), std::min(payment.posting_count, kPaymentPostingsMax)};
}

// Returns 0 for the end of a hold, which has only a credit.
inline size_t find_first_debit(const PaymentInfo& payment) {
  const auto postings = postings_of(payment);
  const auto debit = std::ranges::find(postings, Side::debit, &Posting::side);
  return debit == postings.end() ? 0 : static_cast<size_t>(debit - postings.begin());
}

inline WideAmount signed_amount(const Posting& posting) {
  return posting.side == Side::credit ? WideAmount{posting.amount} : -WideAmount{posting.amount};
}
// Returns the credits of an account less its debits.
inline WideAmount net_of(std::span<const Posting> postings, uint32_t account) {
  WideAmount net = 0;
  for (const Posting& posting : postings)
    if (posting.account.index == account) net += signed_amount(posting);
  return net;
}

// Returns the payment under that ID, without its postings and guards.
inline Payment head_of(const Payment& sent, const PaymentId& id) {
  Payment payment(id);
  payment.code(sent.code()).user_data(sent.user_data()[0], sent.user_data()[1]);
  payment.reference(sent.reference()).user(sent.user());
  return payment;
}

// Returns the payment with other postings.
inline Payment with_postings(const Payment& sent, std::span<const Posting> postings) {
  Payment payment = head_of(sent, sent.id());
  for (const Posting& posting : postings) payment.add(posting);
  for (uint32_t i = 0; i < sent.guard_count(); ++i)
    payment.guard(sent.guards()[std::min(i, kPaymentGuardsMax - 1)]);
  return payment;
}

// Returns by how much an executed payment has changed what the account has available. A capture's
// debit is taken from what was held.
inline WideAmount available_change_of(const PaymentInfo& payment, uint32_t account) {
  const bool is_captured = is_transfer(payment.kind) && payment.hold.account.index == account;
  return net_of(postings_of(payment), account) - (is_captured ? payment.hold.held_change : 0);
}
inline Amount held_change_of(const PaymentInfo& payment, uint32_t account) {
  return payment.hold.account.index == account ? payment.hold.held_change : 0;
}

// Returns the view of an executed payment that statements, histories and subscriptions share, or
// nothing if it has no posting to the account. api::add_held_balances() completes it.
inline std::optional<HistoryLine> line_of(const PaymentInfo& payment, uint32_t account) {
  for (uint32_t i = 0; i < payment.posting_count; ++i)
    if (payment.postings[i].account.index == account)
      return HistoryLine{payment, static_cast<Amount>(available_change_of(payment, account)),
                         payment.available[i], held_change_of(payment, account)};
  return std::nullopt;
}

}  // namespace casbook::book
