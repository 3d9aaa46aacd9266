// Carries over the record of payment files, block by block (files/README.md).
//
// The catalogue and the withdrawals are lists to which any run appends, so their blocks go to the
// end. Any other block keeps its place. If the book has recorded something else there, its own
// record stays in force. That record may give the same orders other IDs, so the payments of such a
// run must not be sent. They are known by the token of the run's lease, which the carry-over holds
// too. So no run pays meanwhile, and a later carry-over still knows these payments as a run's.
#pragma once

#include <map>
#include <set>

#include "book/file_block.h"
#include "maintenance/carry/carry_target.h"

namespace casbook::carry {

class CarriedFiles {
 public:
  CarriedFiles(CarryTarget& target, const backup::RestoreSource& from)
      : target_(target), from_(from) {}

  // Must see every record that can be read, also those that are left out.
  void learn(const log::Record& record);
  // Precondition: the record is of the kind file_record.
  Result<void> carry(const log::Record& record);
  // The records up to this one were left out, and may have recorded a run.
  void note_omission(uint64_t lsn) { doubtful_lsn_ = lsn; }
  void note_gap(uint64_t last_lsn) { unseen_lsn_ = last_lsn; }

  // Returns the token if a run has made this payment.
  // Precondition: the record's changes name the cells that the book has now.
  std::optional<Position> find_run(const log::Record& record);
  // Returns whether the book lacks that run's entry, or may know its orders by other IDs.
  bool is_doubtful(Position run) const;

 private:
  struct SharedList {
    uint64_t count = 0;
    std::multiset<std::string> unmatched;  // blocks that the book has got since the fork
  };

  Result<std::vector<book::FileBlock>> read(book::FileBlockKey first, size_t count_max) const;
  Result<void> write(book::FileBlockKey key, const std::string& bytes);
  Result<void> append(uint64_t series, const std::string& bytes);
  // Returns false if the block does not fit the book's record.
  Result<bool> place(book::FileBlockKey key, const std::string& bytes);

  Result<void> expect_unpaid_rows(const book::WithdrawalBlock& block) const;
  bool is_token_of_run(Position token);

  CarryTarget& target_;
  const backup::RestoreSource& from_;
  uint64_t doubtful_lsn_ = 0;  // A run that began up to here may not be in the book's record.
  uint64_t unseen_lsn_ = target_.totals.fork_lsn;  // learn() has seen every later grant.
  std::map<uint64_t, bool> tokens_of_runs_;
  std::map<uint64_t, SharedList> lists_;
  std::set<uint64_t> parted_series_;
};

}  // namespace casbook::carry
