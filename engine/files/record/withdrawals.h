// The orders that corrected tables have withdrawn. The rejects file of a table does not say where
// it comes from, so these orders are found by keys that are computed from a row.
#pragma once

#include "book/file_block.h"
#include "files/record/recorded_file.h"

namespace casbook::files {

using book::Withdrawal;

// Each call may fail as the service's calls for blocks do.
class Withdrawals {
 public:
  explicit Withdrawals(client::CommandBook& book) : book_(book) {}

  Result<Withdrawal> find(uint64_t key);
  // Precondition: `by` has a version.
  Result<void> withdraw(std::span<const uint64_t> keys, Withdrawal by);
  // Writes nothing for the keys that are in force.
  Result<void> reinstate(std::span<const uint64_t> keys);

 private:
  Result<void> read_new_blocks(uint64_t series);
  Result<void> append(std::span<const uint64_t> keys, Withdrawal by);

  client::CommandBook& book_;
  std::unordered_map<uint64_t, uint64_t> block_counts_;  // for each series that has been read
  std::unordered_map<uint64_t, Withdrawal> latest_;
};

}  // namespace casbook::files
