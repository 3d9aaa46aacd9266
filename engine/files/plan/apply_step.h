// A step of `apply` is the rows of one commit: a single row, the postings of a payment, or a list
// of linked payments.
#pragma once

#include "files/formats/columns.h"
#include "files/formats/csv.h"

#include <functional>

namespace casbook::files {

struct PlannedRow {
  uint64_t line = 0;
  std::vector<std::string> fields;  // as in the file
  std::string amount, time;         // in the form that orders take
  uint32_t ledger = 0;              // place in Plan::ledgers
  Code reject{};                    // why it is not sent, if so
  std::string detail;
  std::string retry_id;  // replaces the ID in `fields` when the row is sent: retry_ids.h
  std::optional<OtherForm> other_form;

  OrderText text(const FileHeader& header) const;
};

struct Step {
  static constexpr uint32_t kRejected = UINT32_MAX;

  uint32_t worker = kRejected;
  std::vector<PlannedRow> rows;

  // Keeps all its rows from being sent.
  void reject(const Error& why);
  // The encoding is for this run's spool only, so it need not be stable.
  void encode(std::string& bytes) const;
  void decode(std::string_view bytes);
  static uint32_t worker_of(std::string_view bytes);
};

// Builds the requests of a step. Fails with bad_argument if postings are missing, inconsistent,
// unbalanced or too many.
Result<void> make_requests(const Step& step, const FileHeader& header,
                           std::span<const LedgerInfo> ledgers,
                           std::vector<service::NamedRequest>& requests);
using FindAccount = std::function<Result<Account>(const AccountId&)>;
// Resolves the postings and amounts without sending them. Errors: those of `find`, except
// account_missing.
Result<void> resolve_with(const FindAccount& find, std::span<const LedgerInfo> ledgers,
                          std::span<service::NamedRequest> requests);

// Returns the payment as another release would have made it. A payment without a key gets none.
Payment in_other_form(Payment payment, const OtherForm& form);
// For a step that has got payment_conflict: returns the request that is replayed if another release
// has paid the same transfer. Its ID is in use, so sending it moves no money.
std::optional<service::NamedRequest> make_other_request(
    const Step& step, std::span<const service::NamedRequest> requests);
// Describes a refusal for the rejects file, naming the linked payment and the account concerned.
std::string describe_refusal(const Error& error, std::span<const service::NamedRequest> requests);

}  // namespace casbook::files
