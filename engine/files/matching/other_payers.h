// In a sharded deployment, the book would pay a row again if its payer was corrected after it had
// been paid. So a file may not use an ID that another payer has used, just as in one book.
#pragma once

#include "files/plan/apply_plan.h"

namespace casbook::files {

// Rejects each such step with payment_conflict.
Result<void> reject_ids_of_other_payers(Plan& plan, client::CommandBook& book);

}  // namespace casbook::files
