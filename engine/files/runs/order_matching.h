// Decides which recorded order each row of a message, a batch or their rejects file is.
//
//  1. A row with the content of an order is that order, and is sent under the order's ID.
//  2. A whole file must have every paid order. The unpaid orders that it lacks are superseded.
//  3. Any other row of a whole file is a new order. It gets an ID that no other order has.
//  4. A row of a rejects file can only name an order that is not superseded. A transfer does that
//     by its order key, and may have been edited. That supersedes its earlier form.
//  5. An order that was reported as rejected, or its correction, is sent only on request.
#pragma once

#include "files/record/file_records.h"

namespace casbook::files {

struct MatchOptions {
  bool retries_refused = false;
  bool is_new_message = false;
};

struct OrderMatch {
  static constexpr size_t kNoOrder = SIZE_MAX;
  RecordedFile input;              // Its steps become the ones to send.
  RecordedFile file{};             // It is the recorded version, and becomes the next one.
  std::vector<size_t> places{};    // in `file`, for each order of `input`
  std::vector<bool> is_replay{};   // for each order of a whole `input`: see Plan::is_replay
  bool may_be_unrecorded = false;  // The file may have been paid without a record.
};

// Errors: bad_argument if rule 2 refuses the file; any from find_older_orders().
Result<void> match_orders(Plan& plan, client::CommandBook& book, const OlderFiles& older,
                          const MatchOptions& options, OrderMatch& match);

}  // namespace casbook::files
