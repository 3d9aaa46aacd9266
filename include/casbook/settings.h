// Settings are configuration that is stored in the book. They change by commit, so all hosts have
// the same settings at a given position. The keys are:
//
//   rate.NAME           a decimal number for applications, such as an exchange rate or a fee
//   lease.ttl           the default TTL of a lease in the command, C and Python, such as 30s
//   lease.wait          the default time for which they wait for a lease
//   lease.grace         the default grace period of `casbook lease revoke`
//   gateway.user.NAME   the password and rights of a gateway user
//   app.NAME            any line of text
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <casbook/types.h>

namespace casbook {

constexpr uint32_t kSettingKeyBytesMax = 64;  // letters, digits, and . _ - : /
constexpr uint32_t kSettingBytesMax = 232;    // key and value together
constexpr uint32_t kSettingChangesMax = 16;   // per commit

struct SettingChange {
  std::string key;
  std::optional<std::string> value{};  // an absent value removes the key
};

struct Setting {
  std::string key;
  std::optional<std::string> value{};  // absent only in `history`, for a removal
  Position position{};
  // The date of the change, in milliseconds since 1970.
  int64_t time_ms = 0;
  uint32_t uid = 0;  // of the process that changed it, on its host
};

// A copy of all settings at one position. Its functions do not read the book.
struct CASBOOK_EXPORT Settings {
  Position position;              // of the last change, or {} if there was none
  std::vector<Setting> in_force;  // sorted by key
  // The last changes, oldest first: those in force, and as many others as the table has room for.
  std::vector<Setting> history;

  // Returns the value of a key, or nothing if it is not set. The view points into `in_force`.
  std::optional<std::string_view> find(std::string_view key) const;
  // Returns a value such as "30s" as a duration, or nothing if it is not set or not a duration.
  std::optional<std::chrono::milliseconds> find_duration(std::string_view key) const;
};

}  // namespace casbook
