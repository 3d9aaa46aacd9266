// Small deterministic random numbers (splitmix64): the same on every compiler and library.
#pragma once

#include <cstdint>

namespace casbook::workload {

class Random {
 public:
  explicit Random(uint64_t seed) : state_(seed) {}
  uint64_t next() {
    uint64_t z = state_ += 0x9e3779b97f4a7c15;
    z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9;
    z = (z ^ z >> 27) * 0x94d049bb133111eb;
    return z ^ z >> 31;
  }
  uint64_t below(uint64_t limit) { return next() % limit; }
  // Works like below() without a division, for traffic that is generated during a measurement.
  uint64_t below32(uint32_t limit) { return (next() >> 32) * limit >> 32; }
  bool one_in(uint64_t n) { return below(n) == 0; }

 private:
  uint64_t state_;
};

}  // namespace casbook::workload
