// Collects every payment ID that a former book knows of: in its table, in its runs, and in its
// history if a finite window has evicted it. Each ID gets its canonical spelling.
//
// An ID that was paid and later refused keeps only its payment, so that a retry is never declined
// after it has moved money. An ID that was paid twice keeps both payments, and the later one
// answers.
#pragma once

#include "api/core.h"
#include "book/spill/spilled_entries.h"

namespace casbook::migration {

// Returns the entries of a book without a journal, with only the newest one for each ID.
Result<std::vector<book::SpillWords>> recall_ids(const std::shared_ptr<api::Core>& former);

// Replaces the journal's ID runs by one that covers everything up to `last`, the end of the book.
// A book that has ever had a finite window also has its whole history read.
//
// A crash leaves the former runs, perhaps beside one that covers them. An earlier release refuses
// that one if it has a digest.
// Errors: no_space, with the bytes needed; damaged; those of the history and of the disk.
Result<void> write_converted_runs(const std::shared_ptr<api::Core>& former, Position last);
// Returns whether only the history may have some of the IDs.
Result<bool> needs_history(const std::shared_ptr<api::Core>& former);
// Repeats `gather`, which fetches records from the other hosts, until it succeeds. Every host
// must recall the same IDs, so a conversion that needs the history waits for all of it. Any other
// one waits only briefly, before it records what is missing as dropped. Errors: wait_cancelled.
Result<void> await_history(const std::shared_ptr<api::Core>& former,
                           const std::function<Result<void>()>& gather,
                           const std::function<bool()>& must_stop);
// Checks that the former runs are whole or can be repaired, and that the journal's disk has room
// for the new one and for `other_bytes`.
Result<void> expect_convertible_runs(const std::shared_ptr<api::Core>& former,
                                     uint64_t other_bytes = 0);
// Errors: no_space, with both figures.
Result<void> expect_disk_room(const std::string& directory, uint64_t bytes);

}  // namespace casbook::migration
