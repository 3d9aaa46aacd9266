// How much is measured.
#pragma once

#include <cstdint>

namespace casbook::bench {

// Many in flight.
constexpr uint32_t kCallers = 4;
constexpr uint64_t kInFlight = 1024;  // payments of each caller

struct Effort {
  uint64_t accounts = 100'000;
  uint64_t payments = 8'000'000;  // IDs in memory: the table has 1.4 GiB
  uint32_t blocks = 30;           // subject and floor take turns
  uint32_t rounds = 100;          // in a block, by one caller
  double seconds = 0.5;           // of a block, where a rate is measured

  static Effort tiny() {
    return {.accounts = 256, .payments = 1'200'000, .blocks = 2, .rounds = 4, .seconds = 0.02};
  }
};

}  // namespace casbook::bench
