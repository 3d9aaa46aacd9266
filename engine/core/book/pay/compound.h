// A compound request: payments that commit together with each other, with a hold, or with the sum
// of refunds. Here is what can be said of one without the book.
#pragma once

#include <span>

#include <casbook/hold.h>

#include "book/accounts/slot_check.h"

namespace casbook::book {

constexpr uint32_t kLinkedPaymentsMax = kLinkedPostingsMax / 2;

// What makes a hold the first step of a payment across groups: crossings.h.
struct Payee {
  AccountId account;
  uint32_t group = 0;
  uint64_t content = 0;  // of the whole payment
};

struct Compound {
  PaymentKind kind;                   // payment: a list
  std::span<const Payment> payments;  // of any other kind one
  PaymentId related{};                // as PaymentInfo::related
  std::chrono::milliseconds ttl{};    // of a hold
  const Refund* refund = nullptr;
  const Payee* payee = nullptr;

  bool is_list() const { return kind == PaymentKind::payment; }
  // Names the payment in a refusal, where there are several.
  Error at_payment(Error refusal, size_t index) const {
    if (is_list()) refusal.payment = static_cast<uint32_t>(index);
    return refusal;
  }
};

// Errors: bad_argument.
Result<void> check_compound(const Compound& request);
// Of one payment whose postings have to balance.
Result<void> check_postings(const Payment& payment);
// Checks a payment that is sent by itself. Errors: bad_argument.
Result<void> check_single(const Payment& payment);

Relation relation_of(const Compound& request);
// Returns the hash by which a retry of that payment of the request is recognised.
uint64_t content_of(const Compound& request, size_t payment);

}  // namespace casbook::book
