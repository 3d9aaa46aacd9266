// Applies the client's rules (calls/resolution.h) to the attempts that the command makes by itself,
// so that no delayed attempt can overturn a refusal.
#pragma once

#include "client/calls/request.h"
#include "service/ledger_service.h"

namespace casbook::client {

// Returns what the client's rules need to know of the requests. `payer` is for one that names none.
Linked summarise(std::span<const service::NamedRequest> requests,
                 const std::optional<AccountId>& payer = {});

class FinalAttempts {
 public:
  FinalAttempts(service::LedgerService& book, Linked summary);

  // Takes the error of an attempt. Returns how the request ends, or nothing if it needs another
  // attempt because an earlier one has used the ID. That happens at most once.
  std::optional<Error> resolve_error(const Error& error);

 private:
  service::LedgerService& book_;
  Request request_;
};

// Returns the final result of requests whose first attempt has ended with `result`.
template <class Value, class Attempt>
Result<Value> make_final(service::LedgerService& book,
                         std::span<const service::NamedRequest> requests, Result<Value> result,
                         Attempt attempt_again) {
  // A usage error is not about the book.
  if (result || result.error().recorded || result.error().code == Code::bad_argument) return result;
  FinalAttempts attempts(book, summarise(requests, book.find_payer(requests[0].id())));
  if (auto error = attempts.resolve_error(result.error())) return std::move(*error);
  Result<Value> second = attempt_again();
  if (second) return second;
  auto error = attempts.resolve_error(second.error());
  CASBOOK_ASSERT(error.has_value());
  return std::move(*error);
}

// The same for the row of a file. A lost lease ends the run, and so leaves its rows unanswered.
template <class Attempt>
Result<Receipt> make_row_final(service::LedgerService& book, service::RequestStep step,
                               Result<Receipt> result, Attempt attempt_again) {
  if (!result && service::has_lost_lease(result.error().code)) return result;
  return make_final(book, step, std::move(result), attempt_again);
}

}  // namespace casbook::client
