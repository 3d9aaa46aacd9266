// Prints what a reconciliation books.
#pragma once

#include "protocol/reconciliation.h"
#include "shared/output.h"

namespace casbook::groups {

void print_with_repairs(cli::Json summary, std::span<const sharding::Repair> repairs, bool as_json);

}  // namespace casbook::groups
