// Validates the arguments of lease calls. An error names the field and the expected value.
#pragma once

#include <string_view>

#include <casbook/result.h>

#include "lease/layout.h"

namespace casbook::lease {

Result<void> check_name(std::string_view name);
Result<void> check_ttl(const commit::Store& store, std::chrono::milliseconds ttl);
Result<void> check_permits(const commit::Store& store, uint32_t permits, uint32_t permits_min);
// Fails with format_older, naming `feature`, if the book has format 7.
Result<void> check_format(const commit::Store& store, const char* feature);
Result<void> check_request(const commit::Store& store, std::string_view name,
                           const AcquireOptions& options);

}  // namespace casbook::lease
