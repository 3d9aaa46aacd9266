// The data that moves with a slot, in a form that is valid in every book. It consists of states
// rather than changes, so later contents overwrite earlier ones, and the last can be written twice.
#pragma once

#include <bitset>
#include <set>

#include "book/accounts/accounts.h"
#include "book/accounts/hold_table.h"
#include "book/accounts/slot_table.h"
#include "book/ids/payment_ids.h"
#include "book/pay/refunds.h"
#include "slots/cell_changes.h"
#include "slots/unplaced_ids.h"

namespace casbook::sharding {

struct MovedAccount {
  ExternalId id;
  std::string ledger;
  uint32_t scale = 0, code = 0;
  uint64_t traits = 0;  // without the ledger index
  Amount min_available = 0, max_available = 0, available = 0, held = 0;
  std::array<uint64_t, 2> user_data{};
  int64_t opened_ms = 0;
};

struct MovedHold {
  ExternalId id, account;
  HoldState state = HoldState::open;
  Amount amount = 0, captured = 0;
  int64_t remaining_ms = 0, placed_ms = 0, ended_ms = 0;
  uint32_t code = 0;
  uint64_t content = 0;
  uint32_t user_tag = 0;
  // For an open hold. `amount` and `captured` exclude it.
  Amount captured_in_parts = 0;
};

struct MovedId {
  book::IdForm form{};
  book::IdAnswer answer;  // its position is meaningless in the target

  bool is_sound() const {
    return form.kind != 0 && form.kind <= book::kDigestKind && !form.is_long();
  }
};

struct MovedLease {
  std::string name, value;
  int64_t remaining_ms = 0;
  int64_t grace_ms = -1;  // the rest of a revocation's grace period, or negative without one
  uint32_t user_tag = 0;
};

// What an account of the slot has refunded of a payment: book/pay/refunded_sums.h.
struct MovedSums {
  uint32_t slot = 0;
  uint64_t hash = 0;
  book::Refunded sums{};
};

// The members must be written in this order.
struct SlotContents {
  std::vector<MovedAccount> accounts;
  std::vector<MovedHold> holds;
  std::vector<MovedId> ids;
  std::vector<MovedLease> leases;  // handled by moved_leases.h
  int64_t date_floor_ms = 0;       // SlotHead::date_floor_ms
  std::vector<MovedSums> refunds{};

  size_t count_items() const;
  void append(const SlotContents& later);
};

using SlotSet = std::bitset<kSlotCount>;

// Reads slots while payments go on: all of them at first, then what has changed since.
class SlotLoader {
 public:
  SlotLoader(log::LogWriter& writer, const book::Tables& tables, const SlotSet& slots,
             RecordSource records)
      : writer_(writer),
        store_(writer.store()),
        tables_(tables),
        slots_(slots),
        accounts_(store_, tables),
        age_(store_, tables),
        changes_(store_),
        records_(std::move(records)) {}

  // Fills `contents`. Returns true if no crossing was open in these slots during the call. The copy
  // is then complete, provided that the previous call also came after the fence.
  // Errors: refuse_unplaced_ids(); backpressure if the IDs on disk cannot be read; damaged.
  Result<bool> load(SlotContents& contents);

 private:
  bool is_loaded(uint32_t account) const;
  // Returns false if the account is damaged.
  bool load_account(uint32_t index, SlotContents& contents) const;
  void load_hold(uint32_t index, SlotContents& contents);
  MovedHold describe_hold(const book::HoldCell& cell) const;
  bool concerns_slots(const book::HoldCell& crossing) const;
  void load_refunds(const book::HoldCell& cell, std::vector<MovedSums>& refunds) const;
  void load_id(const MovedId& id, uint64_t placed, SlotContents& contents);
  // Precondition: the tables have been read, and `gone_ms` is the greatest GONE in them.
  Result<void> load_spilled(uint64_t placed, int64_t gone_ms, SlotContents& contents);
  // Returns the bucket's GONE.
  int64_t load_bucket(uint64_t index, uint64_t placed, SlotContents& contents);
  Result<void> load_unplaced(uint64_t placed, SlotContents& contents) const;

  log::LogWriter& writer_;
  const commit::Store& store_;
  const book::Tables& tables_;
  const SlotSet slots_;
  const book::Accounts accounts_;
  book::Age age_;
  CellChanges changes_;
  const RecordSource records_;
  std::set<uint32_t> crossings_;  // the hold cells of open crossings
  UnplacedIds unplaced_;          // found by the first load
};

}  // namespace casbook::sharding
