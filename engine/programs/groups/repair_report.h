// Prints what a reconciliation books, and what it cannot book.
#pragma once

#include "protocol/reconciliation.h"
#include "shared/output.h"

namespace casbook::groups {

void print_with_repairs(cli::Json summary, const sharding::RepairPlan& plan, bool as_json);

}  // namespace casbook::groups
