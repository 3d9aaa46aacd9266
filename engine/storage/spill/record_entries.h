// Derives the entries of ID runs from the records of the history. The entries come from the cells
// that a record has written, and are verified against the payments in its notes. One thread.
#pragma once

#include <unordered_map>

#include "api/core.h"
#include "book/spill/spilled_entries.h"
#include "log/record.h"

namespace casbook::spill {

// Returns whether the entry belongs to the ID.
bool is_entry_of(const book::SpillEntry& entry, const PaymentId& id);

class RecordEntries {
 public:
  enum class Scope { ids, ids_and_holds, all };

  // Precondition: `core` outlives this.
  RecordEntries(const api::Core& core, Scope scope);

  // Takes the next record, whose changes name the cells of `layout`, and moves it to today's cells.
  // Errors: damaged if a payment lacks its entry; past_missing if an earlier record is needed.
  Result<void> take(log::Record& record, const arena::FixedHeader& layout);
  // Returns the entries of the last record.
  std::span<const book::SpillWords> entries() const { return entries_; }

 private:
  void take_ids(const commit::CellImage& bucket);
  Result<void> take_cell(book::HoldCell cell);
  void take_hold_step(const PaymentInfo& step, bool is_spent);
  Result<void> complete_sums(book::HoldCell& cell);
  Result<void> expect_entries_of(const PaymentInfo& payment) const;

  const api::Core& core_;
  const Scope scope_;
  const uint64_t hash_seed_;
  const bool is_sharded_;
  std::vector<PaymentInfo> payments_;
  std::vector<book::SpillWords> entries_;
  std::unordered_map<uint64_t, commit::CellImage> open_holds_;  // by the hash of the key
  std::unordered_map<uint64_t, uint64_t> refunded_positions_;   // by the hash of the ID
};

}  // namespace casbook::spill
