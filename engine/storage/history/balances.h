// Finds the balances after a past record from changed words alone, whatever kinds of record wrote
// them. The value of a word is the first of these that is known:
//
//  1. today's, if its version is not later;
//  2. the old value in the next record that writes it, with no gap in between;
//  3. the new value in the last record that wrote it, or 0 from the opening on, likewise.
#pragma once

#include "history/index/index.h"

namespace casbook::history {

// Leaves out the accounts that were opened later. Errors: past_missing, those of reading.
Result<BookSnapshot> find_balances(Timeline& timeline, std::span<const Account> accounts,
                                   uint64_t lsn);

}  // namespace casbook::history
