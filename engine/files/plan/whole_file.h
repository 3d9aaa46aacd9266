// Whether the file of `apply` is whole: a transfer that breaks off leaves a shorter one.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "files/plan/apply_plan.h"

namespace casbook::files {

constexpr uint64_t kAnyRows = UINT64_MAX;

// What the sender says of the file.
struct ExpectedFile {
  uint64_t rows = kAnyRows;         // without the header
  std::vector<std::string> totals;  // "7166.40", or "EUR=7166.40" for each ledger of several
  bool is_last_row_complete = false;
};

// Before anything is paid. bad_argument, naming the option: another number of rows or another
// total, a ledger of the file that no total is given for; and, when something is expected, a last
// row that is cut. Rows that cannot be sent count too. A doubtful last row needs a total, or
// `is_last_row_complete`.
Result<void> check_whole(const Plan& plan, const ExpectedFile& expected);

// What to tell of a file whose last row may be cut.
std::string explain_cut(const Plan& plan);

}  // namespace casbook::files
