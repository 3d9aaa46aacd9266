// Merges small archive files, moves old ones to the cold directory, and deletes dropped records.
//
// All three write a new file first. One rule then applies: a file is deleted only if its records
// are dropped, or are in another file that is durable and has just been read without damage. So a
// crash leaves at most overlapping files, which the next call removes. One caller at a time.
#pragma once

#include "history/catalog.h"

namespace casbook::history {

struct CompactionPlan {
  uint64_t dropped_lsn = 0;                 // The records up to here may be deleted.
  std::optional<int64_t> cold_before_ms{};  // Files with only earlier records move.
  std::function<bool()> must_stop = [] { return false; };
};

// Repairs a damaged file from the files that overlap it, or else leaves it. After a failure it does
// what else it can, and then returns the first error. Errors: wait_cancelled, any error of
// Catalog::list() or the disks.
Result<void> compact_archive(Catalog& catalog, const CompactionPlan& plan);

// Returns how many of the last of these neighbours to merge, given their sizes. Each file that
// stays before them is larger than all later ones together, so their number is logarithmic.
size_t count_files_to_merge(std::span<const uint64_t> sizes);

// Gives the journal a subdirectory of `parent` as its cold directory. `name` is used if it has had
// none. Errors: bad_argument if its files are still in another directory; any disk error.
Result<void> adopt_cold_directory(const std::string& journal_directory, const std::string& parent,
                                  const std::string& name);

}  // namespace casbook::history
