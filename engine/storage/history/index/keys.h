// The keys under which the index lists a record. They are part of the format of index runs.
#pragma once

#include <span>
#include <vector>

#include <casbook/payment.h>

#include "book/layout.h"
#include "log/record.h"

namespace casbook::history {

using IndexKey = uint64_t;
constexpr uint32_t kIndexKeyBits = 41;
// It is clear in the keys of accounts, and set in all others.
constexpr IndexKey kPaymentKeyBit = IndexKey{1} << (kIndexKeyBits - 1);

// Lists the payments, holds and refusals with this ID, and the captures and refunds that refer to
// it. The key is a hash, so it may list records of other IDs too.
IndexKey key_of_payment(const PaymentId& id);
// Lists the records that have this among their book::list_inherited_tags(), and possibly others.
IndexKey key_of_tag(uint64_t tag);

// Lists exactly the records that write this word. Precondition: it is kAvailable or kHeld.
IndexKey key_of_balance(uint64_t account_index, uint32_t word);
// Returns keys that together list every record that changes the account or has a posting to it.
std::vector<IndexKey> list_keys_of_account(uint64_t account_index);

// Appends the keys of a record. A key may be appended more than once.
void add_keys(const book::Tables& tables, const log::Record& record, std::vector<IndexKey>& keys);
// Appends the same keys for a packed payment, without expanding it.
void add_keys(const commit::PaymentImage& payment, std::vector<IndexKey>& keys);
// Appends the same keys from the words of most records of one payment or hold. Returns false, and
// appends nothing, for any other record. Precondition: log::is_record(record).
bool try_add_keys(const book::Tables& tables, std::span<const uint64_t> record,
                  std::vector<IndexKey>& keys);

}  // namespace casbook::history
