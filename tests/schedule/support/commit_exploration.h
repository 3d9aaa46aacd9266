// The random worlds, shared by the exploration itself and by the hunt for mutants.
#pragma once

#include <cstdint>
#include <string>

namespace casbook::test {

// Each builds a world from the seed and runs it. Empty: all is well.
std::string run_payers(uint64_t seed);     // commits and observers
std::string run_wide(uint64_t seed);       // the same, over many cells
std::string run_gate(uint64_t seed);       // with operators that seal and open
std::string run_followers(uint64_t seed);  // with followers, which hold the ring, and readers

using RunWorld = std::string (*)(uint64_t seed);

// Runs `count` seeds from `first_seed` on, or until one fails; its text names the seed.
struct Exploration {
  uint64_t runs = 0;
  std::string violation;
};
Exploration explore_seeds(RunWorld run, uint64_t count, uint64_t first_seed);
// Does the same as a test, with the seeds and the scale of support/run_settings.h.
void explore(RunWorld run, uint64_t usual_count);

}  // namespace casbook::test
