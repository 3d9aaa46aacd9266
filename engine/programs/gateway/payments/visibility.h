// What a user may learn about payments and holds. The book words its refusals for a caller that can
// read everything, so the gateway passes them through these rules.
#pragma once

#include "crossing/past_payment.h"
#include "gateway/commands/call.h"

namespace casbook::gateway {

// A user who may read one of a payment's accounts may read the payment.
// Precondition of both: the call has entered the book.
bool may_read_payment(const Call& call, const PaymentInfo& payment);
// Returns whether the user may read the payment, or may debit an account that it credited.
bool may_ask_for_refund(const Call& call, const PaymentInfo& original);
// Applies the first of these rules without a call, as a job must.
bool may_read_payment(const api::Core& core, const User& user, const PaymentInfo& payment);
bool may_read_payment(const User& user, const sharding::PastPayment& payment);

// Removes details that quote the book's amounts or describe another payment, unless the user may
// read everything.
Error redact(Error refusal, const User& user);

inline bool may_know_all_holds(const User& user) {
  return user.has_everywhere(Right::read) || user.has_everywhere(Right::pay);
}

// Returns whether the refusal of a capture may describe a hold on an account that the user can
// neither read nor debit.
bool describes_foreign_hold(const Error& refusal, const Book& book, const PaymentId& hold,
                            const User& user);

}  // namespace casbook::gateway
