// Reads an account or a ledger from the words of its cells, which may come from a record.
#pragma once

#include <casbook/account.h>

#include "commit/read.h"

namespace casbook::book {

// Leaves out the account's index, its position, and the name and scale of its ledger.
AccountInfo decode_account(uint64_t traits, const commit::CellImage& profile);
LedgerInfo decode_ledger(uint32_t index, const commit::CellImage& cell);

}  // namespace casbook::book
