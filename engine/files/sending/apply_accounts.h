// --open-accounts: the payees that the rows name and the book lacks.
#pragma once

#include "files/plan/apply_plan.h"
#include "client/direct/command_book.h"
#include "service/limits_text.h"

namespace casbook::files {

// Returns the options of new accounts by place in Plan::ledgers. bad_argument: too fine a limit.
Result<std::vector<AccountOptions>> options_by_ledger(const Plan& plan, const service::LimitsText& text);

// Opens each in the ledger of the first row that credits it, with the limits given; accounts that are
// open stay as they are, whatever their limits. Returns those that it opened.
// Errors: bad_argument for limits finer than a ledger; book_full.
Result<std::vector<PlannedAccount>> open_missing_accounts(client::CommandBook& book,
                                                          const Plan& plan,
                                                          const service::LimitsText& limits);

}  // namespace casbook::files
