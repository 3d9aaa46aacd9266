// Finds the cells that have changed since the last look, by the log; where the ring has moved on,
// by their versions. Holds no record back and writes nothing.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "commit/store.h"

namespace casbook::book {

class CellChanges {
 public:
  explicit CellChanges(const commit::Store& store) : store_(store) {}

  // Goes on to the end of the log. The first look has all cells that were ever written.
  void look();
  // Every commit up to `until()` is in this look or an earlier one; later ones may be too.
  Position since() const { return since_; }
  Position until() const { return until_; }
  // Visits the indexes of a table's cells of this look, among its first `count`.
  void visit(arena::CellTable table, const std::function<void(uint64_t)>& each,
             uint64_t count = UINT64_MAX) const;

 private:
  std::optional<std::vector<commit::Unit>> read_units() const;

  const commit::Store& store_;
  Position since_, until_;
  std::optional<std::vector<commit::Unit>> units_;  // ascending; none: go by the versions
};

}  // namespace casbook::book
