// Statements and past balances in a sharded deployment, from all groups that have had the account.
#pragma once

#include "gateway/commands/query.h"

namespace casbook::gateway {

// Returns whether the functions below apply. A transit account belongs to one book.
bool may_have_moved(const Call& call, const AccountInfo& account);

// These write the replies of CASBOOK.STATEMENT, .MOVEMENTS and .BALANCESAT with TO.
Result<void> write_group_statement(const Query& query, const AccountInfo& account);
Result<void> write_group_movements(const Query& query, const AccountInfo& account);
Result<void> write_group_balance(const Query& query, const AccountInfo& account);

}  // namespace casbook::gateway
