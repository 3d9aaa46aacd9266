// Finds keys in a hash table that has doubled in place, where no key ever moves.
//
// The first cells of the table are part 0, and each doubling adds a part. A key has a sequence of
// cells in every part. Its home is always in part 0, and every insertion writes the home. Two
// insertions of one key therefore conflict, even if they have seen different numbers of parts.
#pragma once

#include "arena/tables.h"
#include "base/hash.h"

namespace casbook::commit {

struct TablePart {
  uint64_t first, count;  // in cells
};
constexpr TablePart find_part(uint64_t first_count, uint32_t part) {
  if (part == 0) return {0, first_count};
  return {first_count << (part - 1), first_count << (part - 1)};
}

// Names one cell of a key's sequences. The default is the home.
struct Probe {
  uint32_t part = 0;
  uint32_t step = 0;
};

// Returns the index of a cell in a sequence of independent draws.
inline uint64_t draw_cell(uint64_t key_hash, Probe probe, uint64_t first_count) {
  const TablePart part = find_part(first_count, probe.part);
  const uint64_t drawn[] = {key_hash, uint64_t{probe.part} << 32 | probe.step};
  return part.first + base::reduce(base::hash_bytes(drawn, sizeof drawn), part.count);
}

// A word of a home: how many steps the keys of that home have taken in each part. Part 0 has the
// lowest 8 bits, and each later part has 5.
struct Reach {
  // In a table that is four fifths full, fewer than one key in 10^12 needs more steps.
  static constexpr uint32_t kFirstStepsMax = 128;
  static constexpr uint32_t kLaterStepsMax = 31;
  static_assert(8 + 5 * arena::kDoublingsMax <= 64);

  uint64_t word = UINT64_MAX;  // By default, it includes every cell that a key may take.

  constexpr uint32_t in(uint32_t part) const {
    if (part == 0) return std::min<uint32_t>(word & 0xff, kFirstStepsMax);
    return word >> shift(part) & kLaterStepsMax;
  }
  constexpr Reach including(Probe probe) const {
    const uint64_t missing = std::max(in(probe.part), probe.step + 1) - in(probe.part);
    return {word + (missing << shift(probe.part))};
  }

  // Calls `accept` with the probes in this reach until it returns true, and returns whether it has.
  // The newest part comes first in each round, because it has the most room and the recent keys.
  template <class Accept>
  bool search(uint32_t doublings, Accept accept) const {
    bool has_more = true;
    for (uint32_t step = 0; has_more; ++step) {
      has_more = false;
      for (uint32_t part = doublings + 1; part-- > 0;) {
        if (step >= in(part)) continue;
        if (accept(Probe{part, step})) return true;
        has_more = true;
      }
    }
    return false;
  }

 private:
  static constexpr uint32_t shift(uint32_t part) { return part == 0 ? 0 : 3 + 5 * part; }
};

}  // namespace casbook::commit
