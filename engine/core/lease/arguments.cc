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

[[gnu::noinline]] Result<void> check_request_slow(const commit::Store& store, std::string_view name,
                                                  const AcquireOptions& options) {
  if (auto ok = check_name(name); !ok) return ok;
  if (auto ok = check_ttl(store, options.ttl); !ok) return ok;
  if (auto ok = check_permits(store, options.permits, 1); !ok) return ok;
  if (options.value.empty()) return {};
  if (name.size() + options.value.size() <= kLeaseTextBytesMax)
    return check_format(store, "a lease with a value");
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

Result<void> check_ttl(const commit::Store& store, std::chrono::milliseconds ttl) {
  if (is_finite_ttl(ttl)) return {};
  if (ttl == kNoEnd) return check_format(store, "a lease without expiry");
  return base::bad_argument("ttl: expected 1 ms to 100 years, or no expiry");
}

Result<void> check_permits(const commit::Store& store, uint32_t permits, uint32_t permits_min) {
  if (permits < permits_min || permits > kSharedLease)
    return base::bad_argument("permits: expected " + std::to_string(permits_min) + " to " +
                              std::to_string(kSharedLease));
  return permits == 1 ? Result<void>() : check_format(store, "a shared lease");
}

Result<void> check_format(const commit::Store& store, const char* feature) {
  if (store.has_later_room()) return {};
  return base::error_of(Code::format_older,
                        std::string(feature) + " needs a book of format 8: run casbook upgrade");
}

Result<void> check_request(const commit::Store& store, std::string_view name,
                           const AcquireOptions& options) {
  if (is_name(name) && is_finite_ttl(options.ttl) && options.permits == 1 && options.value.empty())
    return {};
  return check_request_slow(store, name, options);
}

}  // namespace casbook::lease
