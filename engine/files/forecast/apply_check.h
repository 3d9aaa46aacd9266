// apply --check: what the book would answer if the steps were sent in file order and no other
// process paid. Only reads. It does not foresee a book that gets full, nor ids that are too old.
#pragma once

#include "client/direct/command_book.h"
#include "files/reports/apply_summary.h"
#include "support/amount_text.h"

namespace casbook::files {

struct Forecast {
  ApplySummary summary;
  uint64_t duplicates = 0;  // rows whose id stands further up in the file
  std::vector<Sum> to_pay;  // by place in Plan::ledgers
};

// `opening` has the options of new accounts by ledger. If it is empty, no account is opened.
Result<Forecast> forecast(const Plan& plan, client::CommandBook& book,
                          std::span<const AccountOptions> opening, RejectsFile& rejects,
                          const StepSink& sink);

// Passes on the answer that the book already has for each step, or else payment_missing.
Result<void> recall_answers(const Plan& plan, client::CommandBook& book, const StepSink& sink);

}  // namespace casbook::files
