// Finds the IDs that release 0.1 stored. That release compared texts byte by byte, so the hyphens
// of a UUID, the case of a ULID and the blanks around an ID all made a difference.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include <casbook/types.h>

namespace casbook::base {

// A text without its surrounding blanks. Each count is a number of spaces, or 0x80 plus a number of
// no-break spaces. It is 0 for other blanks, or if release 0.1 could not store the text.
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

// Compares the kind and the bytes of two IDs, as release 0.1 did.
inline bool is_same_text(const ExternalId& a, const ExternalId& b) {
  return a.kind() == b.kind() && a.size() == b.size() && a.words() == b.words();
}

// Returns the text that all spellings of an ID share. A long ID gives its text, not its digest.
inline std::string canonical_text(const ExternalId& id) {
  return id.has_digest() ? id.text() : id.canonical().text();
}

class OlderIds {
 public:
  // Lists the spellings that release 0.1 may have stored, starting with the one that was sent. The
  // others are in upper or lower case, or have a single blank at one end.
  explicit OlderIds(const ExternalId& id);
  const ExternalId* begin() const { return ids_.data(); }
  const ExternalId* end() const { return ids_.data() + count_; }

  // Returns the ID as it was sent, with its blanks.
  static ExternalId sent(const ExternalId& id);
  // Returns whether release 0.1 stored the ID with blanks around it. trimmed() removes them.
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
