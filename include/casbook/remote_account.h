// Handles for accounts that another group serves, so that a payment can be retried after a move.
#pragma once

#include <casbook/export.h>
#include <casbook/handle.h>
#include <casbook/types.h>

namespace casbook {

// Returns a handle that identifies an account by its id alone. Use it in the postings of a retry if
// Book::find_account() fails with account_missing, because the account is in another group.
//
// A request with such a handle never moves money. If its payment id has an answer in this book, the
// request gets that answer, or payment_conflict if its content differs. Otherwise it fails with
// slot_moved, or with account_missing if this book serves the account's slot. All other calls fail
// with account_missing for this handle.
CASBOOK_EXPORT Account remote_account(const AccountId& id);

}  // namespace casbook
