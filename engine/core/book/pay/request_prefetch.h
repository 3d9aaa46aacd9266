// Prefetches the cells of a compound request, so that their cache misses overlap. It reads nothing
// from the book and changes no answer.
#pragma once

#include "book/accounts/hold_table.h"
#include "book/ids/payment_ids.h"
#include "book/payment_kinds.h"

namespace casbook::book {

// Also computes the key of the payment's ID. Precondition: the book has a table of holds.
void prefetch_request(const commit::Store& store, const Tables& tables, const PaymentIds& ids,
                      const Payment& payment, const PaymentTerms& terms, PaymentIds::Key& key);
// Prefetches the holds whose links change when this one ends.
void prefetch_neighbours(const commit::Store& store, const Tables& tables, const HoldCell& hold);

}  // namespace casbook::book
