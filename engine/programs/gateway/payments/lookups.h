// Finding what a request names, for a call that has entered the book.
#pragma once

#include "api/lookup.h"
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

// `amount` is like `window`, but a record that cannot be read is api::amount_unknown().
enum class Reach { window, amount, journal };

// Returns the last use of a payment id, within the window or as far back as this host's journal and
// archive go. A record that has left the ring is read from there, while the request is postponed;
// `record_held` is false where they lack it. Reach::journal prefers an executed payment to a later
// refusal. Errors: payment_missing; past_missing if it may be in a gap; read errors.
Result<PaymentInfo> find_payment(Call& call, const PaymentId& id, Reach reach);
// Returns the use of the id at that position, which is read while the request is postponed.
// Errors: payment_missing; past_missing; bad_argument for a position outside the log.
Result<PaymentInfo> find_payment_at(Call& call, const PaymentId& id, Position position);

}  // namespace casbook::gateway
