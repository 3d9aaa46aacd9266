#include "base/window.h"

#include "base/duration.h"

namespace casbook::base {

std::optional<std::chrono::milliseconds> parse_window(std::string_view text) {
  return text == "forever" ? kWindowForever : parse_duration(text);
}

std::string format_window(std::chrono::milliseconds window) {
  return window == kWindowForever ? "forever" : format_duration(window);
}

}  // namespace casbook::base
