// Carries over the record of payment files, block by block (files/README.md).
//
// The catalogue and the withdrawals are lists to which any run appends, so their blocks go to the
// end. Any other block keeps its place. If the book has recorded something else there, its own
// record stays in force. That record may give the same orders other IDs, so the payments of such a
// run must not be sent. They are known by the token of the run's lease.
#pragma once

#include <map>
#include <set>

#include "book/file_block.h"
#include "maintenance/carry/carry_target.h"

namespace casbook::daemon {

class CarriedFiles {
 public:
  CarriedFiles(CarryTarget& target, const backup::RestoreSource& from)
      : target_(target), from_(from), doubtful_lsn_(target.totals.fork_lsn) {}

  // Precondition: the record is of the kind file_record.
  Result<void> carry(const log::Record& record);
  // The records up to this one were left out, and may have recorded a run.
  void note_omission(uint64_t lsn) { doubtful_lsn_ = lsn; }
  // Returns whether a payment's record is of a run whose orders the book may know by other IDs.
  // Precondition: the record's changes name the cells that the book has now.
  bool is_of_doubtful_run(const log::Record& record);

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

  bool is_token_of_run(Position token);

  CarryTarget& target_;
  const backup::RestoreSource& from_;
  uint64_t doubtful_lsn_;  // A run that began up to here may not be in the book's record.
  std::map<uint64_t, bool> tokens_of_runs_;
  std::map<uint64_t, SharedList> lists_;
  std::set<uint64_t> parted_series_;
};

}  // namespace casbook::daemon
