// Implements the settings of Session and Book, and validates their keys and values.
#include "book/accounts/settings.h"

#include <algorithm>

#include "api/forward/session_forwarding.h"
#include "base/duration.h"
#include "base/error.h"
#include "base/quote.h"
#include "base/visible_text.h"

namespace casbook {

namespace {

bool is_rate(std::string_view value) {
  const size_t point = value.find('.');
  const size_t decimals = point == value.npos ? 0 : value.size() - point - 1;
  return static_cast<bool>(parse_signed_amount(value, static_cast<uint32_t>(decimals)));
}

bool is_span_of_time(std::string_view value) { return base::parse_duration(value).has_value(); }

bool is_line_of_text(std::string_view value) { return base::visible(value) == value; }

struct SettingRule {
  std::string_view key;  // with a point at its end: a name follows
  const char* expected;
  bool (*accepts)(std::string_view value);

  bool is_for(std::string_view other) const {
    return key.ends_with('.') ? other.starts_with(key) && other != key : other == key;
  }
};

constexpr SettingRule kSettingRules[] = {
    {"rate.", "a decimal number of up to 18 digits, such as 24.315", is_rate},
    {"lease.ttl", "a duration of at least 1ms, such as 30s",
     [](std::string_view value) { return base::parse_duration(value) > std::chrono::seconds(0); }},
    {"lease.wait", "a duration such as 0s, 500ms or 5m", is_span_of_time},
    {"lease.grace", "a duration such as 0s, 500ms or 5m", is_span_of_time},
    {"gateway.user.", "UTF-8 without control characters", is_line_of_text},
    {"app.", "UTF-8 without control characters", is_line_of_text}};

// Errors never quote the value, because it may be a misplaced password.
Result<void> check_setting(const SettingChange& change) {
  constexpr std::string_view kKeyLetters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-:/";
  const auto expected = [&](const std::string& what) {
    return base::bad_argument("setting " + base::quoted(change.key) + ": expected " + what);
  };
  if (change.key.size() > kSettingKeyBytesMax ||
      change.key.find_first_not_of(kKeyLetters) != std::string::npos)
    return expected("a key of up to 64 letters, digits and the characters . _ - : /");
  const auto* const rule = std::ranges::find_if(
      kSettingRules, [&](const SettingRule& each) { return each.is_for(change.key); });
  if (rule == std::end(kSettingRules))
    return expected("rate.NAME, lease.ttl, lease.wait, lease.grace, gateway.user.NAME or app.NAME");
  if (!change.value) return {};
  if (change.key.size() + change.value->size() > kSettingBytesMax)
    return expected("at most 232 bytes for the key and the value together");
  return rule->accepts(*change.value) ? Result<void>() : expected(rule->expected);
}

Result<void> check_settings(std::span<const SettingChange> changes) {
  if (changes.empty() || changes.size() > kSettingChangesMax)
    return base::bad_argument("settings: expected 1 to 16 changes");
  for (const SettingChange& change : changes) {
    if (auto sound = check_setting(change); !sound) return sound;
    if (std::ranges::count(changes, change.key, &SettingChange::key) > 1)
      return base::bad_argument("setting " + base::quoted(change.key) + " is given more than once");
  }
  return {};
}

}  // namespace

std::optional<std::string_view> Settings::find(std::string_view key) const {
  const auto found = std::ranges::find(in_force, key, &Setting::key);
  if (found == in_force.end()) return {};
  return found->value;
}

std::optional<std::chrono::milliseconds> Settings::find_duration(std::string_view key) const {
  return base::parse_duration(find(key).value_or(""));
}

Result<Position> Session::configure(std::span<const SettingChange> changes, Until until,
                                    std::optional<Position> expected) {
  if (auto sound = check_settings(changes); !sound) return sound.error();
  struct Changed {
    Position position;
  };
  const uint32_t uid = impl_->acting_uid.value_or(geteuid());
  const auto change = [&]() -> Result<Changed> {
    const auto position = impl_->commit(
        [&](Impl::Place& at) { return book::change_settings(at.writer, changes, expected, uid); });
    return position ? Result(Changed{*position}) : position.error();
  };
  const auto change_here = [&]() -> Result<Position> {
    const auto changed = impl_->at_level(until, &Changed::position, change);
    return changed ? Result(changed->position) : changed.error();
  };
  return impl_->here_or_forwarded(until.timeout, change_here, [&] {
    return api::ConfigureCall{{changes.begin(), changes.end()}, expected, uid};
  });
}

Result<Settings> Book::settings() const {
  const auto core = impl_->view();
  if (core->is_forked()) return Code::forked;
  return api::read_in(*core, book::read_settings(core->store));
}

Position Book::settings_position() const {
  const auto core = impl_->view();
  if (core->is_forked()) return {};
  // No settings have this position, so the caller reloads its copy and gets book_moved.
  if (core->is_lost()) return {UINT64_MAX};
  return book::read_settings_position(core->store);
}

}  // namespace casbook
