// The checks that a commit on accounts needs in a sharded deployment.
//
// An account's traits store its name, which is its slot and a hash of its ID. Unlike a handle, a
// name is the same in every group. The content stored under a payment ID is computed from names,
// and includes the slot of the first debit. The ID belongs to that slot and moves with it. So the
// new group recognises a retry. An entry of another slot is a conflict (pay/foreign_ids.h).
//
//   content = slot:14 | hash:50
//
// The commit guards the head of the table of slots. It therefore either precedes a fence and is
// copied with its slot, or fails.
#pragma once

#include <optional>

#include "book/accounts/payment_record.h"
#include "book/accounts/slot_table.h"
#include "book/ids/payment_ids.h"

namespace casbook::book {

constexpr uint32_t kPrintBits = 24;
uint64_t name_of(const AccountId& id);
constexpr uint64_t traits_of_name(uint64_t name) { return kNamed | name << kNameShift; }
constexpr uint32_t slot_in_traits(uint64_t traits) {
  return (traits >> (kNameShift + kPrintBits)) % kSlotCount;
}

// `names` has one name per posting. Without a debit, the slot is the first posting's, or else 0.
uint64_t placed_content(const Payment& payment, std::span<const uint64_t> names,
                        const Relation& relation);
uint64_t placed_content(const commit::Store& store, const Tables& tables, const Payment& payment,
                        const Relation& relation = {});
constexpr uint64_t kContentHashMask = (uint64_t{1} << kContentSlotShift) - 1;
constexpr bool is_same_placed(uint64_t one, uint64_t other) {
  return ((one ^ other) & kContentHashMask) == 0;
}

// Refuses a request that has only an ID which payers of several slots have used.
Error refuse_shared_id(const PaymentId& id);

// Fails with slot_moved if another group owns the account. `version` is the slot table's version
// from before the account was read. Returns nothing if the caller must read again.
std::optional<Result<void>> check_readable(const SlotTable& table, uint64_t version,
                                           uint64_t traits);

// Checks one attempt to commit. It allocates only for a refusal.
class SlotCheck {
 public:
  SlotCheck(const commit::Store& store, const Tables& tables)
      : store_(store), tables_(tables), table_(store) {}

  // Call one of these in each attempt, after reading the book cell or the traits. skip() suffices
  // if no account has a name, because naming an account changes its cell.
  void begin() {
    if (!head_.is_member() || table_.version() != head_.version) head_ = table_.head();
  }
  void skip() { head_.membership = Membership::none; }
  bool is_member() const { return head_.is_member(); }
  bool is_placed() const { return head_.is_placed(); }
  const SlotHead& head() const { return head_; }

  // Errors: slot_moved, slot_moving; not_admitted in a replaced book; bad_argument for a transit
  // account.
  Result<void> admit_slot(uint32_t slot) const;
  Result<void> admit_account(uint32_t account) const;
  // Also fails with slot_moving while the book may lack an ID that the slot has used.
  Result<void> admit_new_id(uint32_t slot) const;
  // These two also fail with not_admitted in a restored book, in which accounts can be opened and
  // changed but no money moves. A file's incarnation never changes, so that needs no guard.
  Result<void> admit_money(uint32_t account) const;
  Result<void> admit(const Payment& payment) const;
  // Fails with account_missing if a handle of the payment identifies no account. The payment that
  // was `found` under its id may then be the same one, so payment_conflict could be false.
  Result<void> check_comparable(const Payment& payment, const IdAnswer& found) const;
  // Returns the slot of the first debit, or else `named`. Returns nothing unless the book is
  // sharded. An ID then belongs to the whole book.
  PayerSlot find_payer_slot(const Payment& payment, PayerSlot named = {}) const;
  // Returns the entries with which a payment of that slot competes for its ID.
  IdScope scope_of(PayerSlot slot) const {
    return slot && is_placed() ? IdScope{*slot, head_.placed, IdScope::kOwn | IdScope::kOlder}
                               : kAnyId;
  }
  // Marks a new ID as too old if a former owner of the slot may have lost it before its conversion.
  void judge_date(const PaymentIds::Key& key, IdPlan& plan) const;
  // Returns the answer that belongs to a payment whose id was `found`. Its content is `plain` if it
  // is the same payment.
  IdAnswer recognise(const PaymentIds& ids, const PaymentIds::Key& key, IdAnswer found,
                     uint64_t plain, uint64_t placed) const;
  void add_to(commit::WriteSet& set) const;
  // Also guards the table in an unsharded book, for commits that accept any version of an account.
  void add_in_any_book(commit::WriteSet& set) const {
    if (table_.exists()) set.guard(table_.unit(0), head_.version);
  }

 private:
  const commit::Store& store_;
  const Tables& tables_;
  const SlotTable table_;
  SlotHead head_;
  mutable uint64_t admitted_version_ = 0;  // of the head, when the book was last found admitted
};

}  // namespace casbook::book
