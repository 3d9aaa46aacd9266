// Prefetches the cells of a compound request, so that their cache misses overlap. It changes no
// answer, so it may act on stale words.
#pragma once

#include "book/accounts/hold_table.h"
#include "book/ids/payment_ids.h"
#include "book/payment_kinds.h"

namespace casbook::book {

// Also computes the key of the payment's ID. Precondition: the book has a table of holds.
void prefetch_request(const commit::Store& store, const Tables& tables, const PaymentIds& ids,
                      const Payment& payment, const PaymentTerms& terms, PaymentIds::Key& key);
// Prefetches the holds whose links the request is likely to change. It reads what
// prefetch_request() has prefetched, and so should be called some time later.
void prefetch_linked_holds(const commit::Store& store, const Tables& tables, const Payment& payment,
                           const PaymentTerms& terms);
// Prefetches the lower limits of a plain payment's debited accounts, which it reads unless they are
// zero.
void prefetch_minimum(const commit::Store& store, const Tables& tables, const Payment& payment);
// Prefetches the holds whose links change when this one ends.
void prefetch_neighbours(const commit::Store& store, const Tables& tables, const HoldCell& hold);

}  // namespace casbook::book
