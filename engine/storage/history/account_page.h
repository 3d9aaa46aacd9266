// One page of the records in which an account was paid or has paid, in either direction. The
// library, the command, the gateway and other groups all get their pages of a statement from here.
#pragma once

#include "history/index/index.h"

namespace casbook::history {

struct PageRequest {
  Account account;
  Range records;
  bool is_newest_first = false;
  // The page ends with the record that reaches this number of payments.
  uint64_t lines_max = 0;
  std::function<bool()> must_stop;
};

struct AccountPage {
  std::vector<uint64_t> records;  // encoded, back to back
  Position next{};                // `last`, if more may follow
  Position last{};
};

struct AccountLines {
  std::vector<HistoryLine> lines{};  // in the order of the request
  bool may_have_more = false;
};

// Returns the records from the account's opening to its last change. A gap elsewhere hides none of
// its payments. Precondition: the index is within the table.
Range find_account_records(const api::Core& core, uint64_t account_index);

// A page ends at a gap in the history, so that the request for the next page reports the gap.
// Errors: past_missing; wait_timeout if it must stop; those of Timeline::read().
Result<AccountPage> read_account_page(Timeline& timeline, const PageRequest& request);
// Returns the account's payments in the records of that page.
Result<AccountLines> read_account_lines(Timeline& timeline, const PageRequest& request);

// Appends the encoded record.
void append_encoded(const log::Record& record, std::vector<uint64_t>& words);

}  // namespace casbook::history
