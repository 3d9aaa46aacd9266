// Collects entries in any order, decides which of them need the filter, and writes them as a run.
#pragma once

#include "log/incarnations.h"
#include "spill/run_writer.h"

namespace casbook::spill {

class RunBuilder {
 public:
  // `known_numbers` are those of the other runs.
  RunBuilder(const commit::Store& store, const book::NumberRanges& known_numbers)
      : hash_seed_(store.mapping().geometry().hash_seed),
        ancestry_(store),
        known_numbers_(known_numbers) {}

  void add(const book::SpillEntry& entry);
  size_t size() const { return places_.size(); }
  // Leaves the builder empty. Errors: those of the storage.
  Result<void> write(journal::Storage& storage, const std::string& purpose, book::SpillRange range,
                     int64_t forgotten_ms);

 private:
  struct Place {
    uint64_t hash;
    uint64_t* words;  // in a chunk
  };

  book::NumberRanges find_running_numbers();
  void sort();

  const uint64_t hash_seed_;
  const log::Ancestry ancestry_;
  book::NumberRanges known_numbers_;
  // One large allocation would come from the kernel for each run, and fault all its pages in.
  std::vector<std::vector<uint64_t>> chunks_;
  std::vector<Place> places_;
};

// Writes the run for the spill that is under way, unless the directory has it. Payments may go on.
// Precondition: that spill's first commit is durable, and `store` does not apply its second one
// meanwhile. Errors: wait_cancelled, and those of the storage.
Result<void> write_spill(const commit::Store& store, const std::string& directory,
                         const book::NumberRanges& known_numbers = {},
                         const std::function<bool()>& must_stop = {});

// Returns whether the body of a log entry has the commit that ends a spill. A host must have
// written its own run before it applies that entry.
bool ends_spill(const commit::Store& store, std::span<const std::byte> body);

}  // namespace casbook::spill
