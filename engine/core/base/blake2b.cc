#include "base/blake2b.h"

#include <algorithm>
#include <bit>

namespace casbook::base {
namespace {

constexpr uint64_t kBlakeInitial[8] = {0x6a09e667f3bcc908, 0xbb67ae8584caa73b, 0x3c6ef372fe94f82b,
                                       0xa54ff53a5f1d36f1, 0x510e527fade682d1, 0x9b05688c2b3e6c1f,
                                       0x1f83d9abfb41bd6b, 0x5be0cd19137e2179};
// The order in which a round reads the words of the message, one in each hexadecimal digit.
constexpr uint64_t kBlakeOrders[10] = {0x0123456789abcdef, 0xea489fd61c02b753, 0xb8c052fdae367194,
                                       0x7931dcbe265a40f8, 0x905724afe1bc683d, 0x2c6a0b834d75fe19,
                                       0xc51fed4a0763928b, 0xdb7ec13950f4862a, 0x6fe9b308c2d714a5,
                                       0xa2847615fb9e3cd0};
constexpr uint32_t kBlakeRounds = 12;

using BlakeWords = std::array<uint64_t, 16>;

// Steps 0 to 3 of a round mix the columns of the state, and steps 4 to 7 its diagonals.
[[gnu::always_inline]] inline void mix_blake_step(BlakeWords& state, const BlakeWords& message,
                                                  uint64_t order, uint32_t step) {
  const uint32_t slant = step / 4;
  uint64_t& a = state[step % 4];
  uint64_t& b = state[4 + (step + slant) % 4];
  uint64_t& c = state[8 + (step + 2 * slant) % 4];
  uint64_t& d = state[12 + (step + 3 * slant) % 4];
  a += b + message[order >> (60 - 8 * step) & 15];
  d = std::rotr(d ^ a, 32);
  c += d;
  b = std::rotr(b ^ c, 24);
  a += b + message[order >> (56 - 8 * step) & 15];
  d = std::rotr(d ^ a, 16);
  c += d;
  b = std::rotr(b ^ c, 63);
}

using BlakeChain = std::array<uint64_t, 8>;

// `end` counts the bytes of the message up to the end of this block.
void compress_blake_block(BlakeChain& chain, std::string_view bytes, size_t end, bool is_last) {
  static_assert(std::endian::native == std::endian::little);
  BlakeWords block{};
  bytes.copy(reinterpret_cast<char*>(block.data()), sizeof block);
  BlakeWords state;
  for (size_t i = 0; i < chain.size(); ++i) state[i] = chain[i], state[i + 8] = kBlakeInitial[i];
  state[12] ^= end;
  if (is_last) state[14] = ~state[14];
#pragma GCC unroll 12
  for (uint32_t round = 0; round < kBlakeRounds; ++round) {
#pragma GCC unroll 8
    for (uint32_t step = 0; step < 8; ++step)
      mix_blake_step(state, block, kBlakeOrders[round % 10], step);
  }
  for (size_t i = 0; i < chain.size(); ++i) chain[i] ^= state[i] ^ state[i + 8];
}

template <size_t WordCount>
std::array<uint64_t, WordCount> hash_blake(std::string_view message) {
  constexpr uint64_t kFanoutAndDepthOfOne = 0x01010000;
  BlakeChain chain = std::to_array(kBlakeInitial);
  chain[0] ^= kFanoutAndDepthOfOne | 8 * WordCount;
  size_t at = 0;
  for (; message.size() - at > kBlake2bBlockBytes; at += kBlake2bBlockBytes)
    compress_blake_block(chain, message.substr(at), at + kBlake2bBlockBytes, false);
  compress_blake_block(chain, message.substr(at), message.size(), true);
  std::array<uint64_t, WordCount> digest;
  std::copy_n(chain.begin(), WordCount, digest.begin());
  return digest;
}

}  // namespace

std::array<uint64_t, 4> blake2b_256(std::string_view message) { return hash_blake<4>(message); }

std::array<uint64_t, 2> blake2b_128(std::string_view message) { return hash_blake<2>(message); }

}  // namespace casbook::base
