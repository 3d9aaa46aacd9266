// Copies a book into tables of another size. Ledgers and accounts keep their indexes. The hash
// tables (the directory, payment IDs and holds) are filled again. Every word keeps its version, so
// receipts and fencing tokens remain valid.
//
// Spilled IDs stay on disk, and the copy fails unless all others fit. Because IDs change buckets,
// every new bucket gets the latest GONE date (payment_ids.h) of all the old ones.
//
// In all functions, `from` must not change meanwhile. `to` must be private to the caller, with its
// cells formatted but not its log. They fail with bad_argument if a table is too small.
#pragma once

#include <functional>

#include "book/ids/payment_ids.h"

namespace casbook::book {

// Returns the date that the book expects from its age.
int64_t read_book_date(const commit::Store& store);
// With equal dates, hosts with equal books make equal cells.
Result<void> copy_book(const commit::Store& from, const commit::Store& to, int64_t date_ms);

// The steps of copy_book() follow, in their order. A restore repeats stored resizes, so the cells
// that they make must never change.

// Copies the book's cell, the ledgers and the accounts.
Result<void> copy_accounts(const commit::Store& from, const commit::Store& to);
Result<void> copy_directory(const commit::Store& from, const commit::Store& to);
// Inserts an account where Accounts::locate() will search.
Result<void> enter_account(const commit::Store& to, uint64_t hash, uint64_t account_1,
                           uint64_t version);

struct StoredId {
  IdForm form;
  uint64_t answer, content, position;
};

class IdCopy {
 public:
  IdCopy(const commit::Store& from, const commit::Store& to, int64_t date_ms)
      : from_(from), to_(to), date_ms_(date_ms) {}

  // Visits the IDs of `from`, until that fails.
  Result<void> visit(const std::function<Result<void>(const StoredId&)>& take) const;
  // Inserts an ID into the first bucket of its chain that has room.
  Result<void> enter(const StoredId& id);
  // Inserts an ID only if its home has room.
  bool try_enter_at_home(const StoredId& id) { return try_enter(id, 1); }
  // Raises GONE to the date of an ID that is not entered.
  void leave_out(const StoredId& id);
  void raise_gone(uint64_t date_ms, uint64_t version);
  // Takes over the GONE dates of `from`. One that is in the future becomes `future_ms`, if given.
  void keep_gone(std::optional<int64_t> future_ms = {});
  // Writes GONE into every bucket.
  void finish() const;

 private:
  bool try_enter(const StoredId& id, uint32_t buckets_max);
  int64_t latest_date_ms() const { return date_ms_ + kFutureToleranceMs; }

  const commit::Store& from_;
  const commit::Store& to_;
  const Tables old_{from_}, new_{to_};
  const PaymentIds ids_{to_, new_};
  const int64_t date_ms_;
  uint64_t gone_ = 0, gone_version_ = 0;
};

// Copies holds, settings, slots and incarnations. See HoldTable::is_free() for `ended_until`.
Result<void> copy_later_tables(const commit::Store& from, const commit::Store& to,
                               uint64_t ended_until = 0);

// A crowded table need not fit into one of the same size when it is entered in another order. If
// `entered` says that it did not, and the size is the same, this copies the cells as they stand.
// Otherwise it returns `entered`. Entering comes first, because it frees room.
Result<void> copy_table_unless(Result<void> entered, const commit::Store& from,
                               const commit::Store& to, arena::CellTable table);

}  // namespace casbook::book
