// Converts between what stands in the tables and the entries of a run.
#pragma once

#include <functional>

#include "book/accounts/hold_table.h"
#include "book/ids/payment_ids.h"
#include "book/spill/run_format.h"

namespace casbook::book {

// The words of a SpillEntry, which is not marked as filtered yet.
using SpillWords = std::array<uint64_t, SpillEntry::kCellEntryWords>;

SpillWords encode_spilled_id(const IdForm& form, const IdAnswer& answer);
// Precondition: the cell is spillable.
SpillWords encode_spilled_cell(const HoldCell& cell, uint64_t hash_seed);
uint64_t hash_spilled_cell(const HoldKey& key, uint64_t hash_seed);

// Preconditions: the entry is of that kind.
IdAnswer answer_of(const SpillEntry& entry);
HoldCell cell_of(const SpillEntry& entry);

// Visits everything in the tables that was written within the range and has to be spilled. Payments
// may go on meanwhile. Precondition: nothing in the range may be evicted as spilled yet.
// Returns the greatest GONE that it saw.
// Errors: those of `visit`.
Result<int64_t> scan_tables(const commit::Store& store, SpillRange range,
                            const std::function<Result<void>(const SpillEntry&)>& visit);

}  // namespace casbook::book
