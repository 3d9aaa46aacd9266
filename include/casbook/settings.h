// Settings: configuration that lives in the book, changes by commit, and so is the same on all
// hosts at one position.
//
//   rate.NAME           a decimal number, for applications: an exchange rate, a fee
//   lease.ttl           a time such as 30s: the default of the command, of C and of Python
//   lease.wait          the same for how long they wait for a lease
//   lease.grace         the same for `casbook lease revoke`
//   gateway.user.NAME   password and rights of a user of the gateway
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
constexpr uint32_t kSettingChangesMax = 16;   // of one commit

struct SettingChange {
  std::string key;
  std::optional<std::string> value{};  // none: the key is removed
};

struct Setting {
  std::string key;
  std::optional<std::string> value{};  // none, in a history only: the key was removed
  Position position{};
  int64_t time_ms = 0;
  uint32_t uid = 0;  // of the process that changed it, on its host
};

// All settings at one position.
struct CASBOOK_EXPORT Settings {
  Position position;              // of the last change; {}: there was none
  std::vector<Setting> in_force;  // by key
  // The last changes, oldest first: those in force, and as many others as the table has room for.
  std::vector<Setting> history;

  std::optional<std::string_view> find(std::string_view key) const;
  std::optional<std::chrono::milliseconds> find_duration(std::string_view key) const;
};

}  // namespace casbook
