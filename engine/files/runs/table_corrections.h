// Keeps an old rejects file from paying what a corrected table has changed or removed.
//
// A name such as payments.csv is also used for new orders every day. So a table corrects the last
// one of its name only if it has the IDs of all rows that were paid. If none was paid, it must
// have most of the IDs, or else it corrects only the rows whose IDs it has.
#pragma once

#include "files/record/withdrawals.h"

namespace casbook::files {

// A correction withdraws the keys that none of its own rows has. They are a stored format.
struct RowKeys {
  RowKeys(const FileHeader& header, const PlannedRow& row);

  std::array<uint64_t, 4> all() const { return {form, read_form, movement, id}; }

  uint64_t id;
  uint64_t movement;   // It adds the accounts and the amount, which survive a spreadsheet.
  uint64_t form;       // It covers all cells.
  uint64_t read_form;  // It covers those that the book records, and equals `form` without others.
};

// Returns the keys that the plan withdraws, and warns of them. `table` is the plan's entry.
Result<std::vector<uint64_t>> find_withdrawn_keys(Plan& plan, client::CommandBook& book,
                                                  const FileEntry& table);

// Rejects each unpaid step that has a withdrawn row. Precondition: the input is a rejects file.
Result<void> reject_withdrawn_rows(Plan& plan, client::CommandBook& book);

// Marks the open orders that have been withdrawn since this table was applied.
Result<void> supersede_withdrawn_orders(RecordedFile& table, client::CommandBook& book);

}  // namespace casbook::files
