// Checks that the input of `apply` was not truncated, for example by an interrupted transfer.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "files/plan/apply_plan.h"

namespace casbook::files {

constexpr uint64_t kAnyRows = UINT64_MAX;

// The control figures that the file's sender supplied.
struct ExpectedFile {
  uint64_t rows = kAnyRows;         // without the header
  std::vector<std::string> totals;  // "7166.40", or "EUR=7166.40" for each ledger of several
  bool is_last_row_complete = false;
};

// Call this before paying. Fails with bad_argument, naming the option, if the row count or a total
// differs, or a ledger lacks a total. Rows that are not due count too. A doubtful last row needs a
// total or `is_last_row_complete`.
Result<void> check_whole(const Plan& plan, const ExpectedFile& expected);

}  // namespace casbook::files
