// Ledgers and accounts: opening, finding, limits, closing. All of it is commits.
#pragma once

#include <string>
#include <string_view>

#include <casbook/account.h>

#include "book/layout.h"
#include "book/payment_kinds.h"
#include "commit/read.h"
#include "log/log_writer.h"

namespace casbook::book {

// In a cluster the ledger's name follows this, for the id of its transit account.

class Accounts {
 public:
  Accounts(const commit::Store& store, const Tables& tables);

  // Reading; writes nothing.
  Result<LedgerInfo> find_ledger(std::string_view name) const;
  Result<LedgerInfo> ledger_at(uint32_t index) const;
  uint64_t ledgers_opened() const;
  uint64_t accounts_opened() const;
  Result<Account> find(const AccountId& id) const;
  Result<AccountInfo> info(Account account) const;
  ExternalId id_at(uint64_t index) const;  // kind none: damaged, or not opened
  // Returns a hash of the account's ID and of its ledger's name and scale, which is the same in
  // every book. It is 0 only if the account is not opened.
  uint32_t hash_identity(uint64_t index) const;
  // Returns the hash under which the directory has an id. All its spellings have the same.
  uint64_t hash_of(const ExternalId& id) const;

  // Opening twice with the same properties answers the same; with others ledger_exists,
  // account_exists. Also: bad_argument, book_full, ledger_missing, book_closed, backpressure.
  Result<LedgerInfo> open_ledger(log::LogWriter& writer, std::string_view name, uint32_t scale,
                                 int64_t now_ms) const;
  // In a cluster a caller opens only what its group serves; `cluster_traits` are those of an
  // account that the cluster opens for itself, wherever that belongs.
  Result<Account> open(log::LogWriter& writer, const AccountId& id, const AccountOptions& options,
                       int64_t now_ms, uint64_t cluster_traits = 0) const;
  // Judged by payments that commit later. What is available may lie outside the new limits.
  // `unchanged_since` is as in ChangeOptions.
  Result<void> change(log::LogWriter& writer, Account account, const AccountChange& change,
                      int64_t now_ms, std::optional<Position> unchanged_since) const;
  // Closing fails with account_not_empty unless available and held are zero. Asking for the present
  // state is no error.
  Result<void> set_closed(log::LogWriter& writer, Account account, bool is_closed, int64_t now_ms,
                          std::optional<Position> unchanged_since) const;

 private:
  struct Place;
  // Finds the account that has the id in any spelling, or where it goes.
  Place locate(const ExternalId& id, commit::Executor* executor) const;
  Place locate_in_part(const ExternalId& id, uint64_t hash, uint32_t part,
                       commit::Executor* executor) const;
  void read(Unit unit, uint32_t words, commit::Executor* executor, commit::CellImage& image) const;
  Result<Account> confirm_same(uint64_t index, const AccountOptions& options,
                               uint32_t ledger) const;

  const commit::Store& store_;
  const Tables& tables_;
};

// Returns the word kIdInfo of a profile.
uint64_t pack_id_info(const ExternalId& id, uint32_t code);
// How an uncommitted attempt ended, as the caller is told; conflict never gets here.
Error failure_of(const commit::Store& store, commit::Outcome outcome);

}  // namespace casbook::book
