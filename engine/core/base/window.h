// The window for payment IDs: its limits, and its form as text.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include <casbook/book.h>

namespace casbook::base {

constexpr std::chrono::milliseconds kWindowMin = std::chrono::seconds(1);
// Release 0.2 opens no book with a longer window.
constexpr std::chrono::milliseconds kShortWindowMax = std::chrono::days(366);
constexpr const char* kWindowsExpected = "1s to 36600d, or forever";

constexpr bool is_window(std::chrono::milliseconds window) {
  return window == kWindowForever || (window >= kWindowMin && window <= 100 * kShortWindowMax);
}

// As parse_duration() and format_duration(), and also "forever".
std::optional<std::chrono::milliseconds> parse_window(std::string_view text);
std::string format_window(std::chrono::milliseconds window);

}  // namespace casbook::base
