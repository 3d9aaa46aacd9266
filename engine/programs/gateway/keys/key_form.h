// The keys and values that the gateway accepts, and the keys that lock libraries derive.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <casbook/result.h>

#include "support/stored_key.h"

namespace casbook::gateway {

// Errors: bad_argument.
Result<void> check_key(std::string_view key);
Result<void> check_value(std::string_view value);

// Lock libraries derive further keys and channels from the name of a lock. Returns the key of that
// lock, or nothing if `name` has none of their forms.
std::optional<std::string> find_lock_of(std::string_view name);
// Returns whether a library writes this key when it releases a lock, and can do without it.
bool is_release_signal(std::string_view key);
constexpr std::string_view kRedissonCounterPrefix = "redisson_lock_token:";
inline bool is_redisson_counter(std::string_view key) {
  return key.starts_with(kRedissonCounterPrefix);
}

}  // namespace casbook::gateway
