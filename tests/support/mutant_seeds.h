// The search for a seed that exposes a mutant. It begins with the hint in tests/mutant_seeds.txt.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

namespace casbook::test_support {

// Tries the hint for `name`, and then the other seeds from 1 to `seed_count`. Returns the first
// seed that exposes the mutant. If that is not the hint, it prints a line for scripts/tally.
std::optional<uint64_t> find_mutant_seed(const std::string& name, uint64_t seed_count,
                                         const std::function<bool(uint64_t seed)>& exposes);

}  // namespace casbook::test_support
