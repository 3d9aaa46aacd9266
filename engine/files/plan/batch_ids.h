// Payment IDs for a table that has none: BATCH/HASH-N.
//
//  BATCH  the name from --batch, or a hash of it if it is long or has unusual characters
//  HASH   a hash of the row's accounts, amount, ledger, reference, code and dates
//  N      counts the rows with that hash, so that identical rows are separate payments
//
// A row keeps its ID wherever it is in the file. A changed row gets another ID, and would be paid
// again. So a file is refused unless it has every row that was paid under its batch name.
//
// These IDs may never change: books have stored them.
#pragma once

#include "files/plan/apply_plan.h"

namespace casbook::files {

class BatchIds {
 public:
  // Precondition: has_batch_ids().
  explicit BatchIds(const FileHeader& header);

  // Gives the row and its order their ID. In a rejects file, the row keeps its ID, and
  // bad_argument means that the row was changed. Errors: also io_error.
  Result<void> assign(PlannedRow& row, service::NamedRequest& order, const LedgerInfo& ledger);

 private:
  std::string hash_row(const PlannedRow& row, const service::NamedRequest& order,
                       const LedgerInfo& ledger) const;

  const FileHeader& header_;
  const size_t batch_place_;
  std::vector<size_t> date_places_;
  SpoolMap counts_;  // of the rows with each hash
};

// Returns whether the file is read with --batch, or has the rejects of such a file.
bool has_batch_ids(const FileHeader& header);
// These return BATCH, and its book::tag_of_file().
std::string prefix_of_batch(std::string_view batch);
uint64_t tag_of_batch(std::string_view batch);

}  // namespace casbook::files
