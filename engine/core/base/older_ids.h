// Ids as release 0.1 kept them: texts that differ in a byte were different ids, so a UUID without
// hyphens was another than the same with them, a ULID in lower case another than in upper case, and
// blanks around an id counted. What it stored has to be found.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include <casbook/types.h>

namespace casbook::base {

// A text without the blanks, tabs and no-break spaces around it, and how many there were: blanks,
// or 0x80 + no-break spaces. 0 also where they were mixed, or too many for release 0.1 to store.
struct Trimmed {
  std::string_view text;
  uint8_t before = 0, after = 0;
};
Trimmed trim_blanks_slow(std::string_view text);
inline Trimmed trim_blanks(std::string_view text) {
  const auto is_visible_ascii = [](char c) { return c > ' ' && c < '\x7f'; };
  if (!text.empty() && is_visible_ascii(text.front()) && is_visible_ascii(text.back())) [[likely]]
    return {text};
  return trim_blanks_slow(text);
}

// The same bytes of the same kind: what made two ids equal in release 0.1.
inline bool is_same_text(const ExternalId& a, const ExternalId& b) {
  return a.kind() == b.kind() && a.size() == b.size() && a.words() == b.words();
}

class OlderIds {
 public:
  // All under which release 0.1 may have stored the id: first as it was sent, with its blanks, then
  // as it is. Of cases that are mixed only what was sent, of blanks also a single one.
  explicit OlderIds(const ExternalId& id);
  const ExternalId* begin() const { return ids_.data(); }
  const ExternalId* end() const { return ids_.data() + count_; }

  // As it was sent, with its blanks.
  static ExternalId sent(const ExternalId& id);
  // Read back from what release 0.1 stored with blanks around it; and as parse() makes it now.
  static bool keeps_blanks(const ExternalId& id);
  static ExternalId trimmed(const ExternalId& id);
  static bool had_blanks(const ExternalId& id) {
    return (id.blanks_before_ | id.blanks_after_) != 0;
  }

 private:
  OlderIds() = default;
  void add(const ExternalId& id);
  void add_text(std::string_view before, std::string_view text, std::string_view after);

  std::array<ExternalId, 12> ids_;
  size_t count_ = 0;
};

}  // namespace casbook::base
