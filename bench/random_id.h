// Payment IDs that land in random buckets, as those of most payment services do.
#pragma once

#include <cstdint>

#include <casbook/casbook.h>

namespace casbook::bench {

// Returns a UUID of version 4. Different numbers give different UUIDs.
inline PaymentId make_random_id(uint64_t number) {
  const uint64_t bits = number * 0x9e3779b97f4a7c15;
  return {ExternalId::of_uuid((bits & ~uint64_t{0xf000}) | 0x4000, bits ^ bits >> 29)};
}

}  // namespace casbook::bench
