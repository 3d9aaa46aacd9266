// One worker of `apply` that sends its share through a gateway, in pipelines.
#pragma once

#include "cli/apply/apply_worker.h"

namespace casbook::cli {

// Has the contract of run_apply_worker(). Precondition: `setting.book` is a URL.
Result<void> run_remote_worker(const ApplySetting& setting, uint32_t worker);

}  // namespace casbook::cli
