// Compares each row whose payment ID has paid with the recorded order that was paid under it. The
// book would replay last month's salary, because neither a due date nor a file's name nor an
// ignored column is part of a payment.
#pragma once

#include <set>

#include "files/plan/apply_plan.h"

namespace casbook::files {

// Doubts each row that is not evidently its own file's order, and puts the file that has paid it
// into the row's detail. It also rejects a row that is due on another day, and sets Plan::is_new.
// `own_tags` identify the plan's files, and `name` identifies its table.
Result<void> compare_paid_rows(Plan& plan, client::CommandBook& book,
                               const std::set<uint64_t>& own_tags, const std::string& name);

}  // namespace casbook::files
