// What moves with a slot, in a form that means the same in every book: states, and no changes. So
// later contents overwrite earlier ones, and the last may be written twice.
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

namespace casbook::book {

struct MovedAccount {
  ExternalId id;
  std::string ledger;
  uint32_t scale = 0, code = 0;
  uint64_t traits = 0;  // but the ledger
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
  // Of an open hold. It is in neither `amount` nor `captured`, so that release 0.2 holds the rest.
  Amount captured_in_parts = 0;
};

struct MovedId {
  IdForm form{};
  IdAnswer answer;  // but its position
};

struct MovedLease {
  std::string name, value;
  int64_t remaining_ms = 0;
  int64_t grace_ms = -1;  // what is left of a revocation's grace time; negative: it is not revoked
  uint32_t user_tag = 0;
};

// What an account of the slot has refunded of a payment: book/pay/refunded_sums.h.
struct MovedSums {
  uint32_t slot = 0;
  uint64_t hash = 0;
  Refunded sums{};
};

// To be written in this order.
struct SlotContents {
  std::vector<MovedAccount> accounts;
  std::vector<MovedHold> holds;
  std::vector<MovedId> ids;
  std::vector<MovedLease> leases;  // of the layer above
  int64_t date_floor_ms = 0;       // SlotHead::date_floor_ms
  std::vector<MovedSums> refunds{};

  size_t count_items() const;
  void append(const SlotContents& later);
};

using SlotSet = std::bitset<kSlotCount>;

// Reads slots while payments go on: all of them at first, then what has changed since.
class SlotLoader {
 public:
  SlotLoader(log::LogWriter& writer, const Tables& tables, const SlotSet& slots,
             RecordSource records)
      : writer_(writer),
        store_(writer.store()),
        tables_(tables),
        slots_(slots),
        accounts_(store_, tables),
        age_(store_, tables),
        changes_(store_),
        records_(std::move(records)) {}

  // Fills `contents`. Returns true if no crossing was open in these slots from the call's start to
  // its end: if the last call was behind a fence too, nothing is left to load then. Errors:
  // payment_window_full: the book remembers ids whose slots it cannot tell; overrun: the last call
  // is a window ago.
  Result<bool> load(SlotContents& contents);

 private:
  bool is_loaded(uint32_t account) const;
  // False: it is damaged.
  bool load_account(uint32_t index, SlotContents& contents) const;
  void load_hold(uint32_t index, SlotContents& contents);
  MovedHold describe_hold(const HoldCell& cell) const;
  bool concerns_slots(const HoldCell& crossing) const;
  void load_refunds(const HoldCell& cell, std::vector<MovedSums>& refunds) const;
  bool has_expired(const MovedId& id) const;
  void load_id(const MovedId& id, uint64_t placed, SlotContents& contents);
  // Precondition: the tables have been read, and `gone_ms` is the greatest GONE in them.
  Result<void> load_spilled(uint64_t placed, int64_t gone_ms, SlotContents& contents);
  // These two return false if an id may be of these slots, and that cannot be found out.
  bool load_bucket(uint64_t index, uint64_t placed, SlotContents& contents, int64_t& gone_ms);
  Result<bool> load_unplaced(uint64_t placed, SlotContents& contents) const;

  log::LogWriter& writer_;
  const commit::Store& store_;
  const Tables& tables_;
  const SlotSet slots_;
  const Accounts accounts_;
  Age age_;
  CellChanges changes_;
  const RecordSource records_;
  std::set<uint32_t> crossings_;  // their cells
  UnplacedIds unplaced_;          // that the first look has met
};

}  // namespace casbook::book
