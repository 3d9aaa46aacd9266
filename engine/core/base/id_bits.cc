#include "base/id_bits.h"

#include <array>

#include "base/id_spelling.h"

namespace casbook::base {
namespace {

__extension__ using Wide = unsigned __int128;

constexpr int64_t kYear2015Ms = 1'420'070'400'000, kYear2101Ms = 4'133'980'800'000;

// Flags that classify a character. They are stored above the value of its digit.
constexpr uint8_t kIsLower = 0x20, kIsLetter = 0x40, kIsNone = 0x80;

using Digits = std::array<uint8_t, 256>;

constexpr Digits digits_of(std::string_view characters) {
  Digits digits{};
  digits.fill(kIsNone);
  uint8_t value = 0;
  for (const char c : characters) {
    const bool is_letter = c >= 'A';
    digits[static_cast<size_t>(c)] = static_cast<uint8_t>(value | (is_letter ? kIsLetter : 0));
    if (is_letter) digits[static_cast<size_t>(c) | 0x20] = value | kIsLetter | kIsLower;
    ++value;
  }
  return digits;
}
constexpr Digits kHexadecimal = digits_of("0123456789ABCDEF");
constexpr Digits kBase32 = digits_of("0123456789ABCDEFGHJKMNPQRSTVWXYZ");

IdBits bits_of(Wide value) {
  return {static_cast<uint64_t>(value >> 64), static_cast<uint64_t>(value)};
}

}  // namespace

std::optional<IdBits> read_uuid(std::string_view text) {
  if (text.size() != kUuidCharacters) return std::nullopt;
  uint64_t halves[2] = {};
  uint32_t all = 0;
#pragma GCC unroll 36
  for (size_t i = 0; i < kUuidCharacters; ++i) {
    if (i == 8 || i == 13 || i == 18 || i == 23) {
      if (text[i] != '-') return std::nullopt;
      continue;
    }
    const uint32_t digit = kHexadecimal[static_cast<uint8_t>(text[i])];
    all |= digit;
    halves[i > 18] = halves[i > 18] << 4 | (digit & 15);
  }
  if (all & kIsNone) return std::nullopt;
  return IdBits{halves[0], halves[1]};
}

std::optional<IdBits> read_braced_uuid(std::string_view text) {
  if (text.size() != kBracedUuidCharacters || text.front() != '{' || text.back() != '}')
    return std::nullopt;
  return read_uuid(text.substr(1, kUuidCharacters));
}

std::optional<IdBits> read_plain_uuid(std::string_view text) {
  if (text.size() != kPlainUuidCharacters) return std::nullopt;
  Wide value = 0;
  uint8_t all = 0;
  for (const char c : text) {
    const uint8_t digit = kHexadecimal[static_cast<uint8_t>(c)];
    all |= digit;
    value = value << 4 | (digit & 15);
  }
  if ((all & (kIsNone | kIsLetter)) != kIsLetter) return std::nullopt;
  return bits_of(value);
}

// A ULID has 128 bits: 3 in its first character, and 5 in each of the others.
std::optional<IdBits> read_ulid(std::string_view text) {
  if (text.size() != kUlidCharacters || text[0] > '7') return std::nullopt;
  Wide value = 0;
  uint8_t all = 0;
  for (const char c : text) {
    const uint8_t digit = kBase32[static_cast<uint8_t>(c)];
    all |= digit;
    value = value << 5 | (digit & 31);
  }
  IdBits bits = bits_of(value);
  bits.has_lower_case = all & kIsLower;
  const bool is_dated = bits.time_ms() >= kYear2015Ms && bits.time_ms() < kYear2101Ms;
  if ((all & (kIsNone | kIsLetter)) != kIsLetter || !is_dated) return std::nullopt;
  return bits;
}

}  // namespace casbook::base
