// Collects and sorts the entries of a new index run in memory.
#pragma once

#include "history/index/run_part.h"
#include "history/index/run_writer.h"

namespace casbook::history {

class NewRun {
 public:
  NewRun(uint64_t first_lsn, uint64_t chunk_records)
      : chunk_records_(chunk_records), header_{.records = {first_lsn, first_lsn - 1}} {}

  // Precondition: the part belongs to this run, and follows the last one.
  void add(RunPart part);

  // Lists of payments have many keys, so the number of records does not bound the memory.
  bool is_full() const { return entry_count_ >= kEntriesMax; }
  const IndexRunHeader& header() const { return header_; }
  Result<void> write(RunWriter& writer) const;

 private:
  static constexpr size_t kEntriesMax = 5'000'000;

  const uint64_t chunk_records_;
  IndexRunHeader header_;
  // These have one list for each part.
  std::vector<std::vector<uint64_t>> account_entries_;
  std::vector<std::vector<uint64_t>> id_entries_;
  size_t entry_count_ = 0;
  std::vector<Dates> chunks_;
};

}  // namespace casbook::history
