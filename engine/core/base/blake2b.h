// BLAKE2b (RFC 7693) without a key. The library depends on nothing but the C++ runtime, so it
// cannot use libsodium's. The tests compare the two.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace casbook::base {

constexpr size_t kBlake2bBlockBytes = 128;

// These return a digest of 32 and of 16 bytes, as little-endian words.
std::array<uint64_t, 4> blake2b_256(std::string_view message);
std::array<uint64_t, 2> blake2b_128(std::string_view message);

}  // namespace casbook::base
