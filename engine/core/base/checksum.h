// The checksum of a record. It detects accidental damage, but not forgery.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/crc32c.h"

namespace casbook::base {

// Computes four independent CRC-32Cs, each over every fourth word, at one instruction per word.
// Word 0 stores the checksum, and counts as zero.
//
// Two multiplications combine the lanes. A further CRC would be linear, and so would miss the same
// bits flipped in two neighbouring words, or an exchange of those words.
class Checksum {
 public:
  // Precondition: `count` is a multiple of four, except in the last call.
  void add(const uint64_t* words, size_t count) {
#pragma GCC unroll 6
    for (; count >= 4; count -= 4, words += 4) {
      a_ = base::crc32c(a_, words[0]);
      b_ = base::crc32c(b_, words[1]);
      c_ = base::crc32c(c_, words[2]);
      d_ = base::crc32c(d_, words[3]);
    }
    if (count > 0) a_ = base::crc32c(a_, words[0]);
    if (count > 1) b_ = base::crc32c(b_, words[1]);
    if (count > 2) c_ = base::crc32c(c_, words[2]);
  }
  uint64_t value() const {
    constexpr uint64_t kOdd = 0x9e3779b97f4a7c15, kOtherOdd = 0xc2b2ae3d27d4eb4f;
    return (a_ << 32 | b_) * kOdd ^ (c_ << 32 | d_) * kOtherOdd;
  }

 private:
  uint64_t a_ = UINT32_MAX, b_ = UINT32_MAX, c_ = UINT32_MAX, d_ = UINT32_MAX;
};

}  // namespace casbook::base
