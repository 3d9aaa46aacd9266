// The rejects file of an earlier run, which a new one is about to replace. It may be the only place
// where its orders are kept, so a row is dropped only if the new run had exactly the same row.
#pragma once

#include <string>

#include "files/plan/apply_plan.h"

namespace casbook::files {

// Renames the file at `path` to the first unused name with a number in it, such as
// orders.csv.1.rejects.csv, and returns that name. Returns "" if there is no file. Errors:
// io_error.
Result<std::string> set_rejects_aside(const std::string& path);

// Removes the rows of the plan from a file that was set aside, and deletes the file if no row is
// left. Returns whether the file still exists. If the file cannot be read or rewritten, it is kept
// as it is. `listed_only` is the new rejects file of a run that paid nothing: then only the rows in
// that file are removed.
bool drop_repeated_rows(const std::string& path, const Plan& plan, const std::string& listed_only);

}  // namespace casbook::files
