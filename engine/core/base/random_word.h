// Numbers that no other process has: ids of files, journals and runs.
#pragma once

#include <cstdint>

namespace casbook::base {

// Returns a random number, never 0; also where getrandom is forbidden. Blocks while the system has
// no randomness yet. Not for keys.
uint64_t random_word();

}  // namespace casbook::base
