// Which errors decline a request, for the client, the command and the rows of a file alike.
#pragma once

#include "base/error.h"

namespace casbook::service {

// Returns whether the code declines a request, once the request's earlier attempts have been ended.
inline bool is_refusal_code(Code code) {
  using enum Code;
  // With these two, the ID may have moved money, or the change may have been in force.
  if (code == payment_conflict || code == account_changed) return false;
  return base::proof_of(code) != base::Proof::nothing || code == bad_argument ||
         code == ledger_missing || code == payment_missing || code == account_not_empty ||
         code == lease_held;
}

// The same for the error with which a request has ended. A refusal has the reason retry_useless if
// the earlier attempts could not be ended, or if one of them has used the ID.
inline bool is_declined(const Error& error) {
  return is_refusal_code(error.code) && error.reason != base::Reason::retry_useless;
}

// Returns whether the cause of the error ends without any action by the caller.
inline bool is_temporary(const Error& error) {
  // The request's own `wait` applies to a lease.
  if (error.code == Code::lease_held || error.reason == base::Reason::retry_useless) return false;
  return code_is_transient(error.code) || error.reason == base::Reason::awaiting_growth ||
         error.reason == base::Reason::fetching_history || error.code == Code::sessions_full ||
         error.code == Code::attachments_full;
}

}  // namespace casbook::service
