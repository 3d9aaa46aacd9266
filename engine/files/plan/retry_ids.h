// Retries of rows whose refusal the book has recorded under their payment ID.
//
// Each ID has exactly one retry ID, so any number of runs pays a row at most once:
//
//  1. A row is first sent under its retry ID only if its own ID is refused, and so cannot be paid.
//  2. Every run looks for the retry ID before it sends a row. A book that lacks the refusal would
//     otherwise pay the row's own ID.
//  3. Files always have the row's own ID, so no run retries a retry ID. An export has it beside the
//     retry ID, because a book that lacks the refusal, as after a restore, may have paid under it.
//     Otherwise the exported row keeps the retry ID, which is the one that others know it by.
//
// A second refusal would use up the retry ID. A dry run therefore holds back the retries that would
// fail: see dry_run.h.
#pragma once

#include "client/direct/command_book.h"
#include "files/plan/apply_plan.h"

namespace casbook::files {

// Returns the refused ID that an export names beside a retry, or nothing for any other row.
std::optional<PaymentId> find_exported_own_id(const FileHeader& header, const PlannedRow& row);

// Gives an exported retry its own ID again if that has paid, or if the book has refused the
// retry ID. It does the same in the rows that refer to it.
Result<void> restore_own_ids(Plan& plan, client::CommandBook& book);

// Gives their retry IDs to the steps that a retry has paid. With `retries_refused`, the refused
// steps get theirs too, and the result has their places among the plan's steps in ascending order.
// Holds, captures and refunds are never retried, because other rows refer to their IDs.
Result<std::vector<uint64_t>> assign_retry_ids(Plan& plan, client::CommandBook& book,
                                               bool retries_refused);

}  // namespace casbook::files
