// Brings the work of an abandoned history into a book that has gone another way.
//
// Records cannot be replayed there, because they name the values that they found. So each one is
// sent again as a request, in its order and under its own ID, and the book judges it anew. A
// refusal is recorded again without being judged, because its sender may have paid that order
// under another ID since. Leases are not carried over.
//
// Every step can be repeated, so an interrupted run needs no repair.
#pragma once

#include <casbook/book.h>

#include "backup/restore_source.h"

namespace casbook::carry {

// Something that the book answers differently than the abandoned history did.
struct ChangedAnswer {
  Position position;  // in the abandoned history
  std::string kind;
  std::string subject;
  std::string before;
  std::string now;
};
using ReportChange = std::function<void(const ChangedAnswer&)>;

struct CarryTotals {
  uint64_t fork_lsn = 0;  // The two histories are equal up to this record.
  uint64_t records = 0;
  uint64_t executed = 0;  // payments, holds and their steps
  uint64_t replayed = 0;  // The book had these already.
  uint64_t refusals = 0;
  uint64_t changed = 0;
};

// Carries over the records from `from_lsn` on that the book lacks, and waits until that is durable.
// Errors: bad_argument for another book, a sharded book, or one that may have forgotten the IDs;
// past_missing if the fork cannot be found; payment_conflict if the source replaces a row of a
// table that the book has paid; not_leader; any error that does not pass in a minute.
Result<CarryTotals> carry_over(const backup::RestoreSource& from, uint64_t from_lsn, Book& book,
                               const ReportChange& report);

}  // namespace casbook::carry
