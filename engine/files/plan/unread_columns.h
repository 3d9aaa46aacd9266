// Judges the columns that a table has and `apply` does not read. Each is judged as a whole, by its
// heading and all its values.
#pragma once

#include "files/plan/apply_plan.h"

namespace casbook::files {

// Doubts a column that may change when a new order is to be paid, or to whom, and each new order
// whose status says that it is paid. `is_new` has a flag for each step.
// Errors: bad_argument if the column clearly does change that.
Result<void> judge_columns(Plan& plan, const PlanOptions& options, const std::vector<bool>& is_new);

}  // namespace casbook::files
