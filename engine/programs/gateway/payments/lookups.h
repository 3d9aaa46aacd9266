// Looks up the accounts, ledgers and payments of a request. The call must have entered the book.
#pragma once

#include "gateway/commands/call.h"

namespace casbook::gateway {

// Returns the account if the user has `right` over it.
Result<AccountInfo> check_account(const Call& call, Account account, Right right);

// Returns the account if the user has `right` over it. The error does not depend on whether an
// account outside the user's rights exists. Errors: no_permission, account_missing.
Result<AccountInfo> find_account(const Call& call, const AccountId& id, Right right);

// The pointer is valid as long as the call's file. Errors: ledger_missing; no_permission if the
// user has `right` over none of its accounts, whether or not the ledger exists.
Result<const LedgerInfo*> find_ledger(Call& call, std::string_view name, Right right = Right::pay);

// Returns whether the account is in the call's slot, as all are outside a cluster. Payers of other
// slots may have used the same ids, in other groups.
bool is_of_slot(const Call& call, Account account);

// Postpones a payment to or from an account whose handle is not stable yet. The session may go on
// to the next file, where that handle could be another account's.
Error postpone_for_opening(Call& call, std::string_view account);

// Works like api::find_payment(). The request is postponed while the history is read.
Result<api::FoundPayment> find_payment(Call& call, const api::PaymentSelector& selector);

}  // namespace casbook::gateway
