// Recognises payments of a message or a batch that the record of files does not have. An earlier
// release made them, or the book cannot keep that record. Only this module scans the book.
//
// A batch's row is recognised by its ID. A transfer is recognised by the content hash of its ID's
// answer, because the ID only counts transfers. Release 0.2 paid without the transfer key and with
// another reference (formats/remittance.h), so each transfer is looked for in all four forms.
#pragma once

#include <set>

#include "files/record/file_records.h"

namespace casbook::files {

struct OlderSearch {
  const Plan& plan;
  client::CommandBook& book;
  const OlderFiles& older;
  const std::unordered_set<std::string>& recorded_ids;  // in canonical form
  bool is_new_message = false;  // Release 0.2 paid no earlier version of it.
};

// Returns an order for each such payment or refusal that is among the orders of `input`. In a
// rejects file, it rejects the rows that were paid in a changed form.
// Errors: bad_argument if a payment is missing from a whole file; past_missing.
Result<std::vector<Order>> find_older_orders(const OlderSearch& search, RecordedFile& input);

// Returns the refusal of a file that lacks `count` orders which an earlier version has paid.
Error refuse_changed_file(const FileEntry& file, std::string_view first_id, uint64_t count);

// Returns the reason for which a row of a rejects file is not sent.
Error refuse_paid_row(std::string_view paid_id);

}  // namespace casbook::files
