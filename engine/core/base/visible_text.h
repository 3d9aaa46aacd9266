// Escapes untrusted text, so that it cannot control a terminal, a spreadsheet or a metric.
#pragma once

#include <algorithm>
#include <array>
#include <cstdio>
#include <string>
#include <string_view>

namespace casbook::base {

struct Character {
  char32_t code = 0;
  size_t bytes = 0;  // 0 if the text is not valid UTF-8
};

// Decodes the first character. Precondition: the text is not empty.
inline Character first_character(std::string_view text) {
  const auto lead = static_cast<unsigned char>(text[0]);
  if (lead < 0x80) return {lead, 1};
  const size_t bytes = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : 2;
  if (lead < 0xc2 || lead > 0xf4 || text.size() < bytes) return {};
  char32_t code = lead & (0x7fu >> bytes);
  for (const char next : text.substr(1, bytes - 1)) {
    if ((next & 0xc0) != 0x80) return {};
    code = code << 6 | (next & 0x3f);
  }
  constexpr char32_t kLeast[] = {0x80, 0x800, 0x10000};
  if (code < kLeast[bytes - 2] || code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) return {};
  return {code, bytes};
}

inline bool is_utf8(std::string_view text) {
  for (size_t bytes = 0; !text.empty(); text.remove_prefix(bytes))
    if (bytes = first_character(text).bytes; bytes == 0) return false;
  return true;
}

// Returns true for control characters, bidirectional controls and zero-width spaces.
constexpr bool is_invisible(char32_t code) {
  return code < 0x20 || (code >= 0x7f && code < 0xa0) || code == 0x61c || code == 0x200b ||
         code == 0x200e || code == 0x200f || (code >= 0x2028 && code <= 0x202e) ||
         (code >= 0x2060 && code <= 0x206f) || code == 0xfeff;
}

// Returns whether the text has only printable ASCII characters, and none of `Excluded`.
template <char... Excluded>
bool is_plain(std::string_view text) {
  static constexpr auto kIsPlain = [] {
    std::array<bool, 256> table{};
    for (char c = ' '; c <= '~'; ++c) table[c] = ((c != Excluded) && ...);
    return table;
  }();
  return std::ranges::all_of(text, [](unsigned char c) { return kIsPlain[c]; });
}

// Escapes invisible characters as \u001b unless they are in `kept`, and invalid UTF-8 as \xe4. With
// `keeps_letters`, invalid bytes that are letters in a code page stay unchanged.
inline std::string visible(std::string_view text, std::string_view kept = {},
                           bool keeps_letters = false) {
  if (is_plain(text)) return std::string(text);
  std::string shown;
  shown.reserve(text.size());
  while (!text.empty()) {
    const Character next = first_character(text);
    char escape[12] = "";
    if (next.bytes == 0 && !(keeps_letters && static_cast<unsigned char>(text[0]) >= 0xa0))
      std::snprintf(escape, sizeof escape, "\\x%02x", static_cast<unsigned char>(text[0]));
    else if (next.bytes != 0 && is_invisible(next.code) && kept.find(text[0]) == kept.npos)
      std::snprintf(escape, sizeof escape, "\\u%04x", static_cast<unsigned>(next.code));
    const size_t bytes = next.bytes ? next.bytes : 1;
    shown += escape[0] ? std::string_view(escape) : text.substr(0, bytes);
    text.remove_prefix(bytes);
  }
  return shown;
}

}  // namespace casbook::base
