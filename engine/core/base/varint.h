// Unsigned numbers in seven bits to a byte, lowest bits first (LEB128).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace casbook::base {

constexpr size_t kVarintBytesMax = 10;

// Returns the end. Precondition: `to` has room for kVarintBytesMax.
inline char* put_varint(uint64_t number, char* to) {
  for (; number >= 0x80; number >>= 7) *to++ = static_cast<char>(number | 0x80);
  *to++ = static_cast<char>(number);
  return to;
}

// Takes a number from the front of `bytes`. Returns false if they do not begin with a whole one.
inline bool take_varint(std::string_view& bytes, uint64_t& number) {
  number = 0;
  for (size_t i = 0; i < bytes.size() && i < kVarintBytesMax; ++i) {
    const uint64_t byte = static_cast<unsigned char>(bytes[i]);
    number |= (byte & 0x7f) << 7 * i;
    if (byte >= 0x80) continue;
    bytes.remove_prefix(i + 1);
    return true;
  }
  return false;
}

}  // namespace casbook::base
