// A balance as it is printed: account, ledger, available, held, position, all of them strings.
#pragma once

#include "service/names.h"
#include "shared/output.h"

namespace casbook::cli {

Json balance_json(const service::Names::Known& account, const Balance& balance);
// Returns null, "debits", "credits" or "both".
Json frozen_json(Frozen frozen);
extern const std::vector<Column> kBalanceColumns;

}  // namespace casbook::cli
