#include "support/mutant_seeds.h"

#include <fstream>
#include <iostream>

#include "base/assert.h"
#include "support/places.h"
#include "support/run_settings.h"

namespace casbook::test_support {
namespace {

uint64_t read_seed_hint(const std::string& name) {
  std::ifstream table(project_path("tests/mutant_seeds.txt"));
  CASBOOK_ASSERT(table.is_open());
  for (std::string line; std::getline(table, line);) {
    if (line.starts_with(name + " ")) return std::stoull(line.substr(name.size()));
  }
  return 1;
}

}  // namespace

std::optional<uint64_t> find_mutant_seed(const std::string& name, uint64_t seed_count,
                                         const std::function<bool(uint64_t seed)>& exposes) {
  const uint64_t hint = read_seed_hint(name);
  if (exposes(hint)) return hint;
  // The hints are those for the gate. Another hash seed gives other schedules.
  const bool is_stale = number_from("CASBOOK_HASH_SEED", 0) == 1;
  for (uint64_t seed = 1; seed <= seed_count; ++seed) {
    if (seed == hint) continue;
    // The line comes first, because a mutant may end the process with an assertion.
    if (is_stale) std::cout << "stale hint, trying: " << name << ' ' << seed << '\n' << std::flush;
    if (exposes(seed)) return seed;
  }
  return std::nullopt;
}

}  // namespace casbook::test_support
