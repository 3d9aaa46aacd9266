// The id of an incarnation as people and scripts see it: 16 hexadecimal digits.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace casbook::base {

constexpr size_t kIncarnationDigits = 16;

inline std::string format_incarnation(uint64_t id) {
  std::string text(kIncarnationDigits, '0');
  for (size_t i = kIncarnationDigits; id != 0; id /= 16) text[--i] = "0123456789abcdef"[id % 16];
  return text;
}

inline std::optional<uint64_t> parse_incarnation(std::string_view text) {
  uint64_t id = 0;
  const char* const end = text.data() + text.size();
  const auto [rest, failure] = std::from_chars(text.data(), end, id, 16);
  if (text.size() != kIncarnationDigits || failure != std::errc() || rest != end) return {};
  return id;
}

}  // namespace casbook::base
