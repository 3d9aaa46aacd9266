// Writes one index run. Writers that share a storage need different temporary names.
//
// The run is written under that name, synced and renamed. A crash leaves it whole or missing, and
// the next writer removes the unfinished file.
#pragma once

#include "history/index/run_format.h"

namespace casbook::history {

constexpr const char* kUnfinishedRun = "run.new";

class RunWriter {
 public:
  // Precondition: `header` has the records, the dates and the fingerprint.
  RunWriter(journal::Storage& storage, const IndexRunHeader& header,
            const char* temporary_name = kUnfinishedRun);
  // Removes a run that is not finished.
  ~RunWriter();
  RunWriter(const RunWriter&) = delete;
  RunWriter& operator=(const RunWriter&) = delete;

  // Precondition: entries are added in strictly ascending order, and lie within the run's records.
  Result<void> add(std::span<const IndexEntry> entries);
  // Makes the run durable under its name.
  Result<void> finish(std::span<const Dates> chunks);

 private:
  Result<void> begin_block();
  size_t fill_leaf(std::span<const IndexEntry> entries);
  Result<void> flush();

  journal::Storage& storage_;
  const char* const temporary_name_;
  IndexRunHeader header_;
  std::unique_ptr<journal::File> file_;
  std::vector<RunBlock> blocks_;  // not written yet
  uint64_t next_block_ = 1;       // the number of the first of those
  size_t body_bytes_ = SIZE_MAX;  // used in the current leaf
  IndexEntry previous_;
};

}  // namespace casbook::history
