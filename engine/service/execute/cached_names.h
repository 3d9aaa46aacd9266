// Resolves a transfer with the ledgers and accounts that it has found before, and copies no name.
//
// It takes every transfer that the book can judge without help. It leaves to NamedTransfer those
// that need a lookup or a name that the book lacks, and the wording of every refusal. Both resolve
// their postings with resolve_posting(). One thread at a time.
#pragma once

#include <deque>

#include <casbook/client_requests.h>

#include "service/requests/account_cache.h"

namespace casbook::service {

using client::Fence;
using client::Transfer;

class CachedNames {
 public:
  // `core` must outlive the object.
  explicit CachedNames(const api::Core& core) : core_(core), accounts_(core) {}

  // Returns false if the transfer takes NamedTransfer. If the kind is `payment`, the request has no
  // terms. On a host that does not lead, its handles are sound only if the file still has the role
  // `following` afterwards. Precondition: `into` is new, or comes from an earlier call.
  bool try_resolve(const Transfer& transfer, PaymentRequest& into);

  // These two serve resolve_posting(). A missing account is an error.
  Result<const LedgerInfo*> find_ledger(std::string_view name);
  Result<Account> find_account(const Transfer::Leg& leg);

 private:
  Result<const LedgerInfo*> find_ledger_slow(std::string_view name);
  bool try_resolve_terms(const Transfer& transfer, PaymentTerms& terms);
  bool try_guard(const Fence& fence, Payment& payment) const;

  const api::Core& core_;
  AccountCache accounts_;
  std::deque<LedgerInfo> ledgers_;
  const LedgerInfo* last_ledger_ = nullptr;
};

// Returns whether NamedTransfer may get another answer than this refusal of a resolved request.
bool may_depend_on_lookup(const PaymentRequest& request, const Error& refusal);

}  // namespace casbook::service
