// Random numbers that identify files, journals and runs.
#pragma once

#include <cstdint>

namespace casbook::base {

// Returns a random number other than 0, even if getrandom is forbidden. Blocks until the system has
// gathered entropy. Do not use it for cryptographic keys.
uint64_t random_word();

#ifdef CASBOOK_INSTRUMENTED
// Makes this thread's words follow from `seed`, so that a simulation repeats. With 0 they come from
// the system again.
void inject_random_seed(uint64_t seed);
#endif

}  // namespace casbook::base
