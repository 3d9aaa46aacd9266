// Finds the cells that changed between two calls of look(). It reads the log, or scans the cells'
// versions if the records have left the ring. It holds no records back and writes nothing.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "log/log_reader.h"

namespace casbook::sharding {

class CellChanges {
 public:
  using IsWanted = std::function<bool(const log::Change&)>;

  explicit CellChanges(const commit::Store& store) : store_(store) {}

  // Advances to the end of the log. The first call finds every cell that was ever written.
  // With `is_wanted`, it may skip payment records and the changes that the filter rejects.
  void look(const IsWanted& is_wanted = {});
  // Every commit up to `until()` is in this look or an earlier one; later ones may be too.
  Position since() const { return since_; }
  Position until() const { return until_; }
  // Calls `each` with the index of every changed cell among the table's first `count`.
  void visit(arena::CellTable table, const std::function<void(uint64_t)>& each,
             uint64_t count = UINT64_MAX) const;

 private:
  std::optional<std::vector<commit::Unit>> read_units(const IsWanted& is_wanted) const;

  const commit::Store& store_;
  Position since_, until_;
  std::optional<std::vector<commit::Unit>> units_;  // sorted; absent if versions must be scanned
};

}  // namespace casbook::sharding
