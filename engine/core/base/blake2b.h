// BLAKE2b (RFC 7693) for messages of one block, without a key. The library depends on nothing but
// the C++ runtime, so it cannot use libsodium's. The tests compare the two.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace casbook::base {

constexpr size_t kBlake2bBlockBytes = 128;

// Returns the digest of 32 bytes, as little-endian words.
// Precondition: the message has at most kBlake2bBlockBytes bytes.
std::array<uint64_t, 4> blake2b_256(std::string_view message);

}  // namespace casbook::base
