// The cells with what has been refunded of a payment.
//
// The group that has the record of a payment keeps one cell for it. An account that has moved to
// another group keeps its further refunds in a cell of its own, which moves with its slot. Only the
// group that serves an account adds to its sum, so the parts never change at the same time.
// sharding/PROTOCOL.md says in which cell a refund's credit counts.
#pragma once

#include "book/pay/holds.h"
#include "book/pay/refunds.h"

namespace casbook::book {

struct SumsCell {
  HoldKey key{};
  HoldCell cell{};  // none if the sums are new, or on disk
  HoldCell home{};
  Refunded sums{};
};

// Returns whether the payment at that position of this book was recorded after the version of
// kScopesBegun. The answer for a recorded payment never changes.
bool has_scoped_id(const commit::Store& store, const Tables& tables, Position position);
// Returns the key of an account's refunds outside the group that has `record`. `name` is the
// account's name (slot_check.h). A payment without a scoped ID has a key without its LSN.
HoldKey key_of_moved_sums(const PaymentInfo& record, bool is_scoped, uint64_t name);

// Errors of both: spill_unreadable().
Result<SumsCell> read_sums(const HoldTable& table, const HoldKey& key);
// Returns what the accounts that this book serves have refunded of one of its payments while they
// were in other groups.
Result<Refunded> read_moved_refunds(const commit::Store& store, const Tables& tables,
                                    const PaymentInfo& original);

// Fails with slot_moved if another group may count some of the payment's refunds.
Result<void> check_sums_are_here(const commit::Store& store, const Tables& tables,
                                 const PaymentInfo& original);
// Adds `after.sums` to `set`, at the versions that read_sums() has seen. Errors: book_full.
Result<void> write_sums(Holds& holds, commit::WriteSet& set, const SumsCell& after);

// A sum that would overflow becomes the largest amount.
Refunded add_sums(const Refunded& one, const Refunded& other);

}  // namespace casbook::book
