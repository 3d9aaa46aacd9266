// What to do with a rejects file, by the reasons of its rows.
#pragma once

#include "files/reports/apply_summary.h"

namespace casbook::files {

// Returns a sentence for each kind of unpaid row that the summary has.
std::vector<std::string> advise_on_rejects(const Plan& plan, const ApplySummary& summary);

}  // namespace casbook::files
