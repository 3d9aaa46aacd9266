#include "gateway/keys/key_form.h"

#include "base/error.h"

namespace casbook::gateway {

namespace {

constexpr std::string_view kPythonSignalPrefix = "lock-signal:";
constexpr std::string_view kRedissonLatchPrefix = "redisson_unlock_latch:";
constexpr std::string_view kRedissonPrefixes[] = {kRedissonLatchPrefix, kRedissonCounterPrefix,
                                                  "redisson_lock__channel:"};

}  // namespace

Result<void> check_key(std::string_view key) {
  if (key.size() <= kKeyBytesMax) return {};
  if (key.size() <= kDerivedKeyBytesMax && find_lock_of(key)) return {};
  return base::bad_argument("key: expected at most 256 bytes, got " + std::to_string(key.size()));
}

Result<void> check_value(std::string_view value) {
  if (value.size() <= kValueBytesMax) return {};
  return base::bad_argument("value: expected at most 256 bytes, got " +
                            std::to_string(value.size()));
}

std::optional<std::string> find_lock_of(std::string_view name) {
  if (name.starts_with(kPythonSignalPrefix))
    return "lock:" + std::string(name.substr(kPythonSignalPrefix.size()));
  for (const std::string_view prefix : kRedissonPrefixes) {
    if (!name.starts_with(prefix)) continue;
    name.remove_prefix(prefix.size());
    if (prefix == kRedissonLatchPrefix) name = name.substr(0, name.rfind(':'));
    // Redisson adds braces unless the lock's name has one. "{a}" may thus be of "a" or of "{a}".
    const bool is_wrapped = name.size() > 1 && name.rfind('{') == 0 && name.back() == '}';
    return std::string(is_wrapped ? name.substr(1, name.size() - 2) : name);
  }
  return std::nullopt;
}

bool is_release_signal(std::string_view key) {
  return key.starts_with(kPythonSignalPrefix) || key.starts_with(kRedissonLatchPrefix);
}

}  // namespace casbook::gateway
