// Rows that were paid so long ago that the book would pay them again. Only the history knows them.
#pragma once

#include "files/plan/apply_plan.h"
#include "service/ledger_service.h"

namespace casbook::files {

// Looks for executed payments that have the ID or the retry ID and the postings of a step, and
// whose IDs have left the window. Errors: bad_argument for a changed message; any history error.
Result<void> reject_paid_before(Plan& plan, service::LedgerService& book, uint64_t from_lsn = 0);

// Rejects one such step, and counts it.
void note_paid_before(Plan& plan, Step& step, const std::string& payment);

// Returns bad_argument if the plan has such a step.
Result<void> expect_none_paid_before(const Plan& plan);

// Returns whether the step is one of these.
bool is_paid_before(const Step& step);

}  // namespace casbook::files
