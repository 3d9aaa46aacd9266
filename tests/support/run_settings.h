// The seeds and sizes of random tests. They are the same in every run unless the environment sets
// others, as scripts/test --long does.
#pragma once

#include <cstdint>

namespace casbook::test_support {

// Of the environment variable `name`.
uint64_t number_from(const char* name, uint64_t otherwise);

// Returns and prints the first of a range of seeds: CASBOOK_SEED, else CASBOOK_FIRST_SEED, else 1.
uint64_t first_seed();

// Returns and prints the same number, for a test that has only one seed.
uint64_t seed_of_run();

// Returns `usual` times CASBOOK_SCALE, whose default is 1, or 5 with CASBOOK_LONG=1.
uint64_t scaled_count(uint64_t usual);

}  // namespace casbook::test_support
