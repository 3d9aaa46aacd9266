// Finds new orders that move the same money as one that was paid under another ID, as in a message
// that was corrected and exported again.
//
// Of the equal orders, only the one that was paid last counts. So --repeats must name the latest
// payroll, and a name that stays in a script does not admit a second export of this month's.
#pragma once

#include "files/record/recorded_file.h"

namespace casbook::files {

struct EqualOrderSearch {
  std::vector<const FileEntry*> files{};    // of the plan
  std::span<const uint64_t> keys{};         // the money keys of all its steps
  std::span<const std::string> repeated{};  // the values of --repeats
  bool has_record = true;                   // Otherwise the book's payments are searched.
};

// Doubts each such row. Precondition: the plan has Plan::is_new.
Result<void> find_equal_orders(Plan& plan, client::CommandBook& book,
                               const EqualOrderSearch& search);

}  // namespace casbook::files
