// A balance as it is printed: account, ledger, available, held, position, all of them strings.
#pragma once

#include <casbook/client_answers.h>

#include "shared/output.h"

namespace casbook::cli {

Json balance_json(const client::AccountView& account);
// Returns null, "debits", "credits" or "both".
Json frozen_json(Frozen frozen);
extern const std::vector<Column> kBalanceColumns;

}  // namespace casbook::cli
