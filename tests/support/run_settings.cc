#include "support/run_settings.h"

#include <cstdio>
#include <cstdlib>

namespace casbook::test_support {
namespace {

uint64_t chosen_seed() { return number_from("CASBOOK_SEED", number_from("CASBOOK_FIRST_SEED", 1)); }

}  // namespace

uint64_t number_from(const char* name, uint64_t otherwise) {
  const char* const text = std::getenv(name);
  return text ? std::strtoull(text, nullptr, 10) : otherwise;
}

uint64_t first_seed() {
  const uint64_t seed = chosen_seed();
  std::printf("seeds from %llu on\n", static_cast<unsigned long long>(seed));
  return seed;
}

uint64_t seed_of_run() {
  const uint64_t seed = chosen_seed();
  std::printf("CASBOOK_SEED=%llu runs it again\n", static_cast<unsigned long long>(seed));
  return seed;
}

uint64_t scaled_count(uint64_t usual) {
  return usual * number_from("CASBOOK_SCALE", number_from("CASBOOK_LONG", 0) != 0 ? 5 : 1);
}

}  // namespace casbook::test_support
