// Fills the cells of a store that is still private to one thread. Each word keeps its version, and
// a cell gets the version of its newest word (I1).
#pragma once

#include <algorithm>

#include "commit/read.h"

namespace casbook::commit {

// A word that is written several times keeps the highest version.
inline void put_word(const Store& store, Unit unit, uint32_t word, uint64_t value,
                     uint64_t version) {
  Cell& cell = store.cell(unit);
  Word& target = cell.word(word);
  target.lo.initialise(value);
  target.hi.initialise(std::max(version, target.hi.load_relaxed()));
  cell.state.initialise(std::max(version, cell.state.load_relaxed()));
}

inline void put_cell(const Store& store, Unit unit, const CellImage& image) {
  for (uint32_t i = 0; i < image.count; ++i)
    if (image.word_version[i] != 0) put_word(store, unit, i, image.value[i], image.word_version[i]);
}

}  // namespace casbook::commit
