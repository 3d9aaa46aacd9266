// A payment by the ids of its accounts, for when this group does not serve them all.
#pragma once

#include "slots/pinned_session.h"

namespace casbook::sharding {

struct Order {
  Payment payment;  // of its postings' accounts only the ledger counts
  std::array<AccountId, kPaymentPostingsMax> accounts{};
  book::Relation relation{};

  // Returns what stands under its id, if it is this payment: book/accounts/slot_check.h.
  uint64_t content() const;
};

// Returns the answer that this book has under the id: outcome_unknown while it crosses.
std::optional<Result<Receipt>> find_answer(const api::Core& core, const PaymentId& id,
                                           uint64_t content);

// Holds the money of a payment with one debit here and one credit elsewhere; a CreditSender does
// the rest. Returns the payee's group. Errors: those of Session::hold(); bad_argument for any other
// payment.
Result<uint32_t> begin_crossing(PinnedSession& session, const Order& order);

}  // namespace casbook::sharding
