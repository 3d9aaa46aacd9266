#include "lease/arguments.h"

#include "base/error.h"
#include "base/quote.h"

namespace casbook::lease {

namespace {

bool is_name(std::string_view name) {
  for (const unsigned char c : name)
    if (c < 0x20 || c == 0x7f) return false;
  return !name.empty() && name.size() <= kLeaseNameBytesMax;
}

bool is_finite_ttl(std::chrono::milliseconds ttl) {
  return ttl.count() >= 1 && ttl <= kLeaseTtlMax;
}

[[gnu::noinline]] Result<void> check_request_slow(std::string_view name,
                                                  const AcquireOptions& options) {
  if (auto ok = check_name(name); !ok) return ok;
  if (auto ok = check_ttl(options.ttl); !ok) return ok;
  if (auto ok = check_permits(options.permits, 1); !ok) return ok;
  if (name.size() + options.value.size() <= kLeaseTextBytesMax) return {};
  return base::bad_argument(
      "value of " + std::to_string(options.value.size()) +
      " bytes: expected at most 144 bytes for the name and the value together");
}

}  // namespace

Result<void> check_name(std::string_view name) {
  if (is_name(name)) return {};
  return base::bad_argument("lease name " + base::quoted(name) +
                            ": expected 1 to 64 bytes without control characters");
}

Result<void> check_ttl(std::chrono::milliseconds ttl) {
  if (is_finite_ttl(ttl) || ttl == kNoEnd) return {};
  return base::bad_argument("ttl: expected 1 ms to 100 years, or no expiry");
}

Result<void> check_permits(uint32_t permits, uint32_t permits_min) {
  if (permits < permits_min || permits > kSharedLease)
    return base::bad_argument("permits: expected " + std::to_string(permits_min) + " to " +
                              std::to_string(kSharedLease));
  return {};
}

Result<void> check_request(std::string_view name, const AcquireOptions& options) {
  if (is_name(name) && is_finite_ttl(options.ttl) && options.permits == 1 && options.value.empty())
    return {};
  return check_request_slow(name, options);
}

}  // namespace casbook::lease
