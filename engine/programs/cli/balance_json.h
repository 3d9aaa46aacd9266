// A balance as it is printed: account, ledger, available, held, position, all of them strings.
#pragma once

#include <casbook/client_answers.h>

#include "shared/output.h"

namespace casbook::cli {

void add_balance(const client::AccountView& account, auto& object) {
  object["account"] = account.id;
  object["ledger"] = account.ledger;
  object["available"] = format_amount(account.available, account.scale);
  object["held"] = format_amount(account.held, account.scale);
  object["position"] = std::to_string(account.position.value);
}

// Returns null, "debits", "credits" or "both".
Json frozen_json(Frozen frozen);
extern const std::vector<Column> kBalanceColumns;

}  // namespace casbook::cli
