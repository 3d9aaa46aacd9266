// Rows that may have been paid under an ID which the book lacks, so that it would pay them again.
// See PaymentIds::may_lack_ids(). Only the record of files can know such a row.
#pragma once

#include "client/direct/command_book.h"
#include "files/plan/apply_plan.h"

namespace casbook::files {

// Sets Plan::may_have_lost_ids and adds a doubt, if the book may lack the ID of a step to be sent.
Result<void> doubt_lost_ids(Plan& plan, client::CommandBook& book);

// Rejects a step that the record of files has as paid under this ID, which the book lacks.
void reject_as_paid(Step& step, std::string_view id);

// Returns whether reject_as_paid() has rejected the step.
bool is_rejected_as_paid(const Step& step);

}  // namespace casbook::files
