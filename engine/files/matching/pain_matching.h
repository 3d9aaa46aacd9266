// Finds the transfers of a pain.001 that the book has already answered, whatever their ids were.
//
// A transfer's id is its position in the file, so in a corrected file a transfer has the id that
// another one had before. Transfers are therefore recognised by their content, which includes the
// transfer key (formats/pain.h). Release 0.2 paid without that key. Earlier releases also stored
// another reference (formats/remittance.h), so each transfer is looked for in both forms.
//
//  1. Each answer of the book is matched to at most one transfer, which is sent under that answer's
//     id and so is replayed.
//  2. If a payment of the message is left over, the file is refused. That transfer may have been
//     changed, and would be paid twice.
//  3. Every other transfer gets its position's id if that is unused, or else the first unused id of
//     its batch.
//
// This only reads the book, and keeps no state outside it. A run that was killed needs no repair.
// Memory: about 200 bytes for each transfer, and up to 700 for one that the book has answered.
#pragma once

#include "files/plan/apply_plan.h"
#include "service/history/known_ids.h"

namespace casbook::files {

// Gives the rows of a pain.001 their ids. `is_new_message` says that release 0.2 paid no earlier
// version of it. Errors: bad_argument if the file is refused; io_error.
Result<void> match_transfers(Plan& plan, service::LedgerService& book, service::KnownIds& ids,
                             bool is_new_message);

// For the rejects file of a pain.001: rejects each row that has since been paid under another id.
// With `retries_refused`, this includes the rows whose own id is in use.
Result<void> reject_paid_transfers(Plan& plan, service::LedgerService& book, service::KnownIds& ids,
                                   bool retries_refused);

}  // namespace casbook::files
