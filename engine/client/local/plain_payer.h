// The direct path for a plain payment between known accounts, which skips the resolver. It leaves
// every doubtful request to LocalTransfer. One thread at a time.
#pragma once

#include <casbook/client_requests.h>
#include <casbook/session.h>

#include "service/requests/account_cache.h"

namespace casbook::client {

class PlainPayer {
 public:
  // `core` must outlive the object.
  explicit PlainPayer(const api::Core& core) : core_(core), accounts_(core) {}

  // Returns the book's answer at `memory`, or nothing if the transfer is not for this path.
  // Precondition: the session stays in the file of `core`.
  std::optional<Result<Receipt>> try_pay(const Transfer& transfer, Session& session);

 private:
  const LedgerInfo* find_ledger(const std::string& name);
  bool try_guard(const Fence& fence, Payment& into) const;
  bool try_post(const Transfer::Leg& leg, const LedgerInfo& ledger, Payment& into);

  const api::Core& core_;
  service::AccountCache accounts_;
  std::vector<LedgerInfo> ledgers_;
};

}  // namespace casbook::client
