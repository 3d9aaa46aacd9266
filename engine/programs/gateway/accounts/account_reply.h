// An account as the reading commands show it.
#pragma once

#include <array>

#include "gateway/commands/call.h"

namespace casbook::gateway {

// Precondition: the user may read the account.
void write_account(Call& call, const client::AccountView& account);

}  // namespace casbook::gateway
