// Reads keywords, numbers and IDs from the words of a request.
#pragma once

#include <algorithm>
#include <charconv>
#include <optional>
#include <string>
#include <string_view>

#include <casbook/lease.h>

#include "base/error.h"
#include "base/quote.h"
#include "base/visible_text.h"

namespace casbook {

constexpr char to_lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c | 0x20) : c; }

// Compares a word of either case with a keyword in lower case.
constexpr bool is_keyword(std::string_view word, std::string_view keyword) {
  return std::equal(word.begin(), word.end(), keyword.begin(), keyword.end(),
                    [](char sent, char known) { return to_lower(sent) == known; });
}

// Writes a byte that is not UTF-8 as \xe4, and likewise a backslash before an x, so that different
// texts stay different.
inline std::string as_utf8(std::string_view bytes) {
  if (base::is_plain<'\\'>(bytes)) return std::string(bytes);
  std::string text;
  while (!bytes.empty()) {
    const size_t length = base::first_character(bytes).bytes;
    if (bytes.starts_with("\\x"))
      text += "\\x5c";
    else if (length == 0)
      text += base::visible(bytes.substr(0, 1));
    else
      text += bytes.substr(0, length);
    bytes.remove_prefix(std::max<size_t>(length, 1));
  }
  return text;
}

template <class Integer>
std::optional<Integer> parse_integer(std::string_view word) {
  Integer number{};
  const char* const end = word.data() + word.size();
  const auto [rest, failure] = std::from_chars(word.data(), end, number);
  if (failure != std::errc() || rest != end) return std::nullopt;
  return number;
}

inline Error bad_word(std::string_view field, std::string_view expected, std::string_view word) {
  return base::bad_argument(std::string(field) + ": expected " + std::string(expected) + ", got " +
                            base::quoted(word));
}

// Parses an integer from `min` to `max`, and converts it to `Into`.
template <class Into>
Result<void> parse_within(std::string_view field, std::string_view word, uint64_t min, uint64_t max,
                          Into& into) {
  const auto number = parse_integer<uint64_t>(word);
  if (!number || *number < min || *number > max)
    return bad_word(field, std::to_string(min) + " to " + std::to_string(max), word);
  into = static_cast<Into>(*number);
  return {};
}

template <class Id>
Result<void> parse_id(std::string_view field, std::string_view word, Id& into) {
  const auto id = Id::parse(word);
  if (id) {
    into = *id;
    return {};
  }
  // The cause begins with the word "id", which must not be repeated.
  std::string name(field);
  name = name.ends_with(" id") ? name.substr(0, name.size() - 2) : name + ": ";
  return base::bad_argument(name + id.error().detail);
}

// Parses "ms" or "forever", for which it stores `forever`.
inline Result<void> parse_ttl(std::string_view word, std::chrono::milliseconds forever,
                              std::chrono::milliseconds& into) {
  into = forever;
  if (is_keyword(word, "forever")) return {};
  return parse_within("TTL in ms", word, 1, kLeaseTtlMax.count(), into);
}

inline Result<void> parse_position(std::string_view field, std::string_view word,
                                   std::optional<Position>& into) {
  const auto number = parse_integer<uint64_t>(word);
  // Numbers of term 0 are what a caller gets who takes an LSN for a position.
  if (!number || (*number != 0 && Position{*number}.term() == 0))
    return bad_word(field, "a position or token from an earlier reply", word);
  into = Position{*number};
  return {};
}

}  // namespace casbook
