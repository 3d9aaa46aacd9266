// Records, taken apart without being copied: their words go straight into cells.
#pragma once

#include <span>
#include <vector>

#include "journal/rebuilt_cells.h"
#include "log/record.h"

namespace casbook::journal {

// A run of encoded records, one behind the other, and what it should hold.
struct RecordRun {
  std::span<const uint64_t> words;
  uint64_t first_lsn = 0, count = 0;
  uint64_t term = 0;      // of all of them; 0: any
  uint64_t from_lsn = 0;  // those before it are checked only
  uint64_t to_lsn = UINT64_MAX;  // and those behind it
};

struct RunResult {
  const char* fault = nullptr;  // null: all is well
  uint64_t lsn = 0;             // where the fault is
  uint64_t applied = 0;
  uint64_t last_position = 0;
  std::vector<Position> terms;  // of OPEN marks; nearly always empty
};

// Checks the checksums and positions of the records, and that they name cells of `map`. It reads no
// cell, so any number of runs can be checked at once.
RunResult check_run(const RecordRun& run, const CellMap& map);

// Compares each record from `from_lsn` to `to_lsn` with the cells, and applies it. A cell that
// already has the record, as in a checkpoint, is left alone. Stops before the first record that
// differs, with an error for which is_divergence() holds. `source` names the file in that error.
// Preconditions: check_run() found no fault, and all earlier records have been applied.
Result<void> apply_run(const RecordRun& run, const RebuiltCells& cells, std::string_view source);

// Returns whether the error reports a record that differs. Error::position is that record's.
inline bool is_divergence(const Error& error) {
  return error.code == Code::damaged && error.position != 0;
}

// Checks and applies one record whose checksum fits, without a comparison and in any order. Returns
// null, or what is wrong with the record.
const char* replay_record(const uint64_t* words, const RebuiltCells& cells);

}  // namespace casbook::journal
