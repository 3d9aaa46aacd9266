// Reading the book: balances, payments, history, audit. Writes nothing; an observer can do it all.
#pragma once

#include <vector>

#include <casbook/account.h>
#include <casbook/audit.h>
#include <casbook/payment.h>

#include "book/accounts/accounts.h"
#include "book/ids/payment_ids.h"
#include "book/payment_kinds.h"
#include "log/snapshot.h"

namespace casbook::book {

constexpr size_t kProblemsMax = 100;  // that an audit lists

// One cell: nanoseconds. `position` is that of the account's last change.
Result<Balance> read_balance(const commit::Store& store, const Tables& tables, Account account);

// Several accounts at one position. `at` 0: now.
Result<std::vector<Balance>> read_balances(const commit::Store& store, const Tables& tables,
                                           std::span<const Account> accounts, Position at);

// Every opened account at one position.
Result<BookSnapshot> read_book(const commit::Store& store, const Tables& tables,
                               const Accounts& accounts, Position at);

// Completes the handles in postings that were read from a record.
void add_ledgers(const commit::Store& store, const Tables& tables, PaymentInfo& payment);
// Returns 0 if the book has no account with that index.
uint64_t peek_traits(const commit::Store& store, const Tables& tables, uint32_t account);

// payment_missing: the ID is unused.
// In a sharded book, it fails with refuse_shared_id() if it needs `slot` to choose.
Result<PaymentInfo> look_up(const commit::Store& store, const Tables& tables, const PaymentIds& ids,
                            const PaymentId& id, PayerSlot slot = {});

// Adds a line for each payment of the record that has moved the account.
void append_history(const Tables& tables, const log::Record& record, Account account,
                    std::vector<HistoryLine>& lines);
// Those of the ring, oldest first, from `from` on: at most `count_max`, and the rest of a list.
Result<std::vector<HistoryLine>> read_history(const commit::Store& store, const Tables& tables,
                                              Account account, Position from, uint32_t count_max);

// Proves, at one position: every ledger sums to zero, every account within what its record chain
// says; and that the records in the ring chain: the old value and version of each is what the one
// before left, the last is what the cells hold. Problems are listed (at most 100), not returned as
// errors. Errors: overrun (records left the ring during the audit).
Result<AuditReport> audit(const commit::Store& store, const Tables& tables,
                          const Accounts& accounts);

}  // namespace casbook::book
