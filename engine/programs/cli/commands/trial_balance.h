// The balances of accounts before and after a period, and their turnover in it.
#pragma once

#include "client/direct/command_book.h"

namespace casbook::cli {

struct TrialBalanceQuery {
  service::AskedPeriod period;
  service::AccountFilter filter;
  bool only_totals = false;
  bool as_json = false;
  bool as_csv = false;
};

// Prints a line for each account that passes the filter and that was open at the period's end,
// unless `only_totals`, and then one for each ledger. Errors: any from reading the history;
// bad_argument for a sharded book; damaged if the turnover does not lead to a closing balance.
Result<void> print_trial_balance(client::CommandBook& book, const TrialBalanceQuery& query);

}  // namespace casbook::cli
