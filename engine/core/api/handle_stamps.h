// Ties a handle to its account.
//
// A handle is an index. If a failover, recovery or restore drops an opening, the next account gets
// the same index. So each handle that leaves the library has a stamp, which is a hash of the
// account's ID and of its ledger's name and scale, and each call compares it with the book's.
//
//  1. Nothing is undone within one file. An index keeps its stamp there, so a check that precedes
//     a commit in the same file still holds at the commit.
//  2. Stamps are not stored or sent. Each process computes them at first use, for each file.
//  3. A stamp has 32 bits, so one in 4 billion lost accounts would pass for its successor.
//
// Thread-safe.
#pragma once

#include <cstdlib>
#include <memory>

#include <casbook/book.h>

#include "book/accounts/accounts.h"
#include "book/postings.h"

namespace casbook::api {

Error stale_handle_error();

class HandleStamps {
 public:
  HandleStamps(const book::Accounts& accounts, uint64_t capacity);

  // Returns whether the handle was given out for another account than the one at its index.
  bool is_stale(Account account) const {
    return account.stamp != 0 && account.stamp != stamp_at(account.index);
  }
  bool has_stale(const Payment& payment) const {
    bool is_any_stale = false;
    for (const Posting& posting : book::postings_of(payment))
      is_any_stale |= is_stale(posting.account);
    return is_any_stale;
  }
  // Returns account_missing for the first posting with a stale handle.
  Result<void> check(const Payment& payment) const;

  // These stamp all handles in a value that was read from this file.
  void stamp(Account& account) const { account.stamp = stamp_at(account.index); }
  void stamp(AccountInfo& info) const { stamp(info.account); }
  void stamp(AccountBalance& line) const { stamp(line.account); }
  void stamp(HoldInfo& hold) const { stamp(hold.account); }
  void stamp(HistoryLine& line) const { stamp(line.payment); }
  void stamp(BookSnapshot& snapshot) const { stamp(snapshot.accounts); }
  void stamp(PaymentInfo& payment) const;
  void stamp(LogRecord& record) const;
  template <class T>
  void stamp(std::vector<T>& values) const {
    for (T& value : values) stamp(value);
  }
  template <class T>
  void stamp(T& /*a value without handles*/) const {}

 private:
  using Slot = base::PrivateAtomic<uint32_t>;

  // Returns 0 if no account has the index. Relaxed: all threads store the same value.
  uint32_t stamp_at(uint32_t index) const {
    const uint32_t known = index < known_count_ ? known_[index].load_relaxed() : 0;
    return known != 0 ? known : compute_stamp(index);
  }
  uint32_t compute_stamp(uint32_t index) const;

  const book::Accounts& accounts_;
  const std::unique_ptr<Slot[], void (*)(void*)> known_;
  const uint64_t known_count_;  // 0 if the allocation failed, which only costs time
};

}  // namespace casbook::api
