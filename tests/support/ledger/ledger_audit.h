// Compares what a book shows through its public API with the model.
#pragma once

#include <span>

#include <casbook/book.h>

#include "support/ledger/ledger_model.h"

namespace casbook::test {

struct [[nodiscard]] LedgerOutcome {
  std::string violation{};  // empty if the book agrees with the model
  // A transient refusal, which the caller has to judge. The refused call has changed nothing.
  std::optional<Error> refusal{};

  bool is_clean() const { return violation.empty() && !refusal; }
  // Returns the violation, or else the refusal's message, or else an empty text.
  std::string text() const { return violation.empty() && refusal ? refusal->message() : violation; }
  // Classifies the failure of a read that should have found `what`.
  static LedgerOutcome of_failed_read(const std::string& what, const Error& error);
};

// Compares all ledgers, accounts, holds and held leases, and what each of the handles names.
LedgerOutcome audit_ledger(const Book& book, const ModelState& state,
                           std::span<const KeptHandle> handles);
// Looks up every recorded payment ID.
LedgerOutcome audit_payment_ids(const Book& book, const ModelState& state);

}  // namespace casbook::test
