// Finds rows whose own payment ID has paid another order, such as last month's salary. The book
// would replay them, because neither a due date nor a file's name is part of a payment.
#pragma once

#include "files/plan/apply_plan.h"

namespace casbook::files {

// Rejects each such row with payment_conflict. If the IDs only number the rows, it fails with that
// code instead, because the remedy gives new IDs to all rows. `name` is the file's.
Result<void> reject_reused_ids(Plan& plan, service::LedgerService& book, const std::string& name);

}  // namespace casbook::files
