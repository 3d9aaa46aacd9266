// Finds new orders that equal an order which a recorded file has paid under another ID, as in a
// message that was corrected and exported again.
//
// An index of all orders would cost a commit for each. So this reads the latest files instead, as
// many as keep the cost of a run independent of the book's age.
#pragma once

#include "files/record/recorded_file.h"

namespace casbook::files {

struct EqualOrderSearch {
  std::vector<const FileEntry*> files;  // of the plan
  const std::vector<bool>& is_new;      // for each step
  bool is_strict = false;               // It also reads all files of the last 90 days.
};

// Doubts each such row.
Result<void> find_equal_orders(Plan& plan, service::LedgerService& book,
                               const EqualOrderSearch& search);

}  // namespace casbook::files
