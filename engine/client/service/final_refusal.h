// Keeps a delayed attempt of a client from overturning a refusal of the command.
#pragma once

#include "service/ledger_service.h"

namespace casbook::service {

// Returns the result of `attempt`, which is called again if another attempt has used the ID. Where
// no attempt can be ended, as on a host that takes no writes, the refusal's code settles nothing.
template <class Attempt>
auto attempt_finally(LedgerService& book, const PaymentId& id,
                     const std::optional<AccountId>& payer, Attempt attempt)
    -> decltype(attempt()) {
  using enum Code;
  auto result = attempt();
  if (result || result.error().recorded) return result;
  const Code code = result.error().code;
  if (base::proof_of(code) != base::Proof::unpaid_so_far && code != payment_missing &&
      code != ledger_missing)
    return result;
  const Result<bool> is_used = book.end_attempts(id, payer);
  if (is_used && *is_used) return attempt();
  if (!is_used && (is_used.error().code == outcome_unknown || is_used.error().code == undone))
    return is_used.error();
  return result;
}

}  // namespace casbook::service
