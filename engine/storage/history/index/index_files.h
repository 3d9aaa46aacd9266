// The directory of the index: which of its runs belong to a book's history.
#pragma once

#include <set>

#include "history/index/run_file.h"

namespace casbook::history {

class Timeline;

std::string index_path(const std::string& journal_directory);

// Returns a hash of these records. Errors: any error of Timeline::read().
Result<uint64_t> fingerprint_records(Timeline& timeline, Range range);

struct IndexFiles {
  std::vector<RunFile> runs;               // the usable ones, in order and without overlap
  std::vector<std::string> useless_names;  // damaged, foreign, or replaced by others
  bool has_undecided = false;              // A run may become usable later.
};

// The checksums of the runs whose fingerprints have matched the records.
using ProvenRuns = std::set<uint64_t>;

// Compares the runs that are not in `proven` with the records, and updates `proven`.
IndexFiles open_index_files(const std::string& journal_directory, Timeline& timeline,
                            ProvenRuns& proven);

struct IndexReport {
  uint64_t files = 0;
  uint64_t records = 0;
  uint64_t bytes = 0;
};
// Reads and checks every run, without comparing it with the records. Errors: damaged.
Result<IndexReport> verify_index(const std::string& journal_directory);

}  // namespace casbook::history
