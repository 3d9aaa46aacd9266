// A fault of single rows that casts doubt on the whole file, such as a wrong totals row.
//
// The file is refused before anything is paid. But earlier releases paid the other rows of such a
// file, and it must be possible to apply it again. So a file with a paid row only gets a warning.
#pragma once

#include "files/plan/apply_plan.h"
#include "service/ledger_service.h"

namespace casbook::files {

// Returns bad_argument if the file has an objection and none of its rows is paid.
Result<void> check_objection(Plan& plan, service::LedgerService& book);

}  // namespace casbook::files
