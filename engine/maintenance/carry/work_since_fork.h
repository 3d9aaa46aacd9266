// What the book has done since the fork, as far as a carry-over could repeat or undo it. That
// includes the work of an earlier carry-over.
#pragma once

#include <set>
#include <unordered_map>
#include <unordered_set>

#include "book/file_block.h"
#include "history/timeline.h"
#include "maintenance/carry/account_record.h"

namespace casbook::carry {

class WorkSinceFork {
 public:
  // Errors: damaged, any disk error. Records that the host no longer has are no error.
  static Result<WorkSinceFork> read(history::Timeline& timeline, uint64_t fork_lsn);

  bool is_complete() const { return is_complete_; }
  bool may_have_recorded_files() const { return has_recorded_files_ || !is_complete_; }
  // Returns whether the book has paid the order that this ID would retry.
  bool has_paid_order_of(const PaymentId& retry_id) const;
  // Returns whether a corrected table has withdrawn the row with this ID.
  bool has_withdrawn(const PaymentId& id) const;
  // Returns where the book has paid the row with this key, unless it has refunded or withdrawn it.
  std::optional<Position> find_paid_row(uint64_t key) const;
  // Returns whether the book has made this change of the account. Each change counts only once.
  bool take_change(uint32_t account, const ChangedAccount& change);

 private:
  void add(const book::Tables& tables, const log::Record& record);
  void add_withdrawals(const book::WithdrawalBlock& block);

  bool is_complete_ = true;
  bool has_recorded_files_ = false;
  std::unordered_set<uint64_t> retry_hashes_;
  std::unordered_set<uint64_t> withdrawn_keys_;
  std::unordered_map<uint64_t, Position> paid_rows_;
  std::multiset<std::pair<uint32_t, std::string>> changes_;
};

}  // namespace casbook::carry
