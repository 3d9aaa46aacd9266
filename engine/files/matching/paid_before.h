// Rows that were paid so long ago that the book would pay them again. Only the history knows them.
#pragma once

#include "files/plan/apply_plan.h"
#include "service/ledger_service.h"

namespace casbook::files {

enum class PaidBefore { refuse, skip, pay };

// Looks for executed payments that have the ID or the retry ID and the postings of a step, and
// whose IDs have left the window. With `skip`, such steps become rejects. If the history cannot be
// opened, the plan gets a warning. Errors: bad_argument with `refuse`; damaged; those of the disk.
Result<void> check_paid_before(Plan& plan, service::LedgerService& book, PaidBefore policy);
// Returns whether that check has rejected the step.
bool is_paid_before(const Step& step);

}  // namespace casbook::files
