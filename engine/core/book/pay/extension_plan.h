// The part of planning an extended payment that needs no shared memory.
#pragma once

#include <casbook/payment.h>

#include "book/ids/payment_ids.h"
#include "commit/payment_extension.h"

namespace casbook::book {

// Fills the extension's shape, ID and reference. Returns false unless the payment is well formed,
// and its postings balance and name different accounts of one ledger, all below `account_count`.
bool describe_extension(const Payment& payment, const PaymentIds::Key& key, uint64_t account_count,
                        commit::PaymentExtension& extension);
// Fills in only the user. Precondition: the name is valid.
void describe_user(std::string_view name, commit::PaymentExtension& extension);

}  // namespace casbook::book
