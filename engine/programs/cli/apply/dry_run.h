// Dry runs of a plan: for --check, and before a run with --check-first or --retry-refused.
#pragma once

#include "cli/apply/apply_options.h"
#include "cli/apply/apply_target.h"
#include "files/forecast/apply_check.h"

namespace casbook::cli {

// Predicts the run, including the accounts that it would open.
Result<files::Forecast> run_dry(const ApplyArguments& arguments, const ApplyTarget& target,
                                const files::Plan& plan, files::RejectsFile& rejects,
                                const files::StepSink& sink);
// Rejects the retries that would be refused again, so that their retry IDs stay unused. `retries`
// is from assign_retry_ids().
Result<void> hold_back_failing_retries(const ApplyArguments& arguments, const ApplyTarget& target,
                                       files::Plan& plan, std::span<const uint64_t> retries);
// Returns bad_argument if a row would stay unpaid.
Result<void> expect_all_payable(const ApplyArguments& arguments, const ApplyTarget& target,
                                const files::Plan& plan);

}  // namespace casbook::cli
