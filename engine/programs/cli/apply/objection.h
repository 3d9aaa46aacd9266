// A fault of single rows that casts doubt on the whole file, such as a wrong totals row.
//
// The file is refused before anything is paid. But earlier releases paid the other rows of such a
// file, and it must be possible to apply it again. So a file with a paid row only gets a warning.
#pragma once

#include "cli/apply/apply_plan.h"
#include "cli/apply/apply_target.h"

namespace casbook::cli {

// Returns bad_argument if the file has an objection and none of its rows is paid.
Result<void> check_objection(Plan& plan, const ApplyTarget& target);

}  // namespace casbook::cli
