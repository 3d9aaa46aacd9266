// Writes one ID run under a temporary name, and gives it its name once it is synced.
//
// Crash windows: P1 before the rename, only a temporary file exists. P2 after it, the run is whole.
#pragma once

#include <vector>

#include "base/random_word.h"
#include "book/spill/run_format.h"
#include "journal/storage.h"

namespace casbook::spill {

constexpr std::string_view kUnfinishedSuffix = ".new";

// The file of a run that is being written. It is removed unless it gets its name.
class UnfinishedRun {
 public:
  // `purpose` tells the writers of one directory apart.
  UnfinishedRun(journal::Storage& storage, const std::string& purpose);
  ~UnfinishedRun();
  UnfinishedRun(const UnfinishedRun&) = delete;
  UnfinishedRun& operator=(const UnfinishedRun&) = delete;

  Result<void> write(uint64_t first_page, std::span<const book::RunPage> pages);
  Result<void> take_name(book::SpillRange range);

 private:
  journal::Storage& storage_;
  const std::string name_;
  std::unique_ptr<journal::File> file_;
};

struct NewIdRun {
  book::SpillRange range{};
  uint64_t hash_seed = 0;
  uint64_t incarnation = 0;
  uint64_t salt = base::random_word();
};

class IdRunWriter {
 public:
  IdRunWriter(journal::Storage& storage, const std::string& purpose, const NewIdRun& run);

  // A merge passes on the entries of files, so it fails with damaged unless the hashes ascend and a
  // lookup can find the entry. Precondition: the entry is within the range.
  Result<void> add(const book::SpillEntry& entry, uint64_t hash);
  // `numbers` must contain the numbers that are not filtered.
  Result<book::RunHeader> finish(const book::NumberRanges& numbers, int64_t forgotten_ms);

 private:
  bool try_summarise(const book::SpillEntry& entry);
  Result<void> flush();

  UnfinishedRun file_;
  book::RunHeader header_;
  std::vector<book::RunPage> pages_;
  uint64_t last_hash_ = 0;
};

}  // namespace casbook::spill
