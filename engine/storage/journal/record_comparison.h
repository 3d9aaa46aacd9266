// The comparison of a record with the book that it is about to be applied to.
//
// A record states the value or version that it found in each cell. If the book has another, the
// record was computed from other memory, and its new values cannot be trusted. Followers and
// rebuilds both make this comparison, so neither accepts what the other refuses.
#pragma once

#include <optional>
#include <string>

#include "log/record.h"

namespace casbook::journal {

// Returns "cell U word W: ", or "cell U: " for a change that names a whole cell.
inline std::string name_place(const log::Change& change) {
  return "cell " + std::to_string(change.unit()) +
         (change.word() == commit::kNoWord ? "" : " word " + std::to_string(change.word())) + ": ";
}

struct CellDifference {
  const char* what;
  uint64_t in_book, in_record;

  std::string describe(const log::Change& change) const {
    return name_place(change) + what + " " + std::to_string(in_book) +
           " in the book, but the record expects " + std::to_string(in_record);
  }
};

// Returns how a cell differs from what the change found in it. A locked cell is not compared: the
// commit judges it. Precondition: the change names a cell and a word that the store has.
inline std::optional<CellDifference> compare_change(const commit::Store& store,
                                                    const log::Change& change) {
  commit::Cell& cell = store.cell(change.unit());
  const uint64_t state = cell.state.load_acquire();  // [release]
  if (commit::is_reference(state)) return std::nullopt;
  if (commit::is_strict(change.mode()) && state != change.prior)
    return CellDifference{"version", state, change.prior};
  if (change.mode() == commit::Mode::guard) return std::nullopt;
  commit::Word& word = cell.word(change.word());
  if (change.mode() == commit::Mode::check) {
    const uint64_t version = word.hi.load_relaxed();
    if (version == change.prior) return std::nullopt;
    return CellDifference{"word version", version, change.prior};
  }
  const uint64_t value = word.lo.load_relaxed();
  if (value == change.old_value) return std::nullopt;
  return CellDifference{"value", value, change.old_value};
}

}  // namespace casbook::journal
