// The executor of the requests that open or change a ledger or an account.
#pragma once

#include "api/forward/caller.h"
#include "api/forward/calls.h"
#include "service/requests/validation.h"

#include <casbook/session.h>

namespace casbook::service {

class AccountSource {
 public:
  virtual ~AccountSource() = default;
  virtual Result<uint32_t> find_scale(const std::string& ledger) = 0;
  // Errors: account_missing.
  virtual Result<AccountInfo> describe_account(const std::string& id) = 0;
};

// Returns the call for the request, which is then forwarded or committed.
Result<api::AnyCall> resolve_change(const client::AnyRequest& request, AccountSource& source);
Result<void> commit_change(const api::AnyCall& call, Session& session, const ChangeOptions& how);
// Returns the leader's answer to such a call. `kind` is its index in api::AnyCall.
Result<void> read_change_answer(size_t kind, const api::ForwardedCall& done);

}  // namespace casbook::service
