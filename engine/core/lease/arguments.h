// What a caller may ask of a lease. An error names the field and what was expected.
#pragma once

#include <string_view>

#include <casbook/result.h>

#include "lease/layout.h"

namespace casbook::lease {

Result<void> check_name(std::string_view name);
Result<void> check_ttl(const commit::Store& store, std::chrono::milliseconds ttl);
Result<void> check_permits(const commit::Store& store, uint32_t permits, uint32_t permits_min);
// Refuses `feature` in a book of format 7: format_older.
Result<void> check_format(const commit::Store& store, const char* feature);
Result<void> check_request(const commit::Store& store, std::string_view name,
                           const AcquireOptions& options);

}  // namespace casbook::lease
