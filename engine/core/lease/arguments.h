// Validates the arguments of lease calls. An error names the field and the expected value.
#pragma once

#include <string_view>

#include <casbook/result.h>

#include "lease/layout.h"

namespace casbook::lease {

Result<void> check_name(std::string_view name);
Result<void> check_ttl(std::chrono::milliseconds ttl);
Result<void> check_permits(uint32_t permits, uint32_t permits_min);
Result<void> check_request(std::string_view name, const AcquireOptions& options);

}  // namespace casbook::lease
