// Carries over the record of payment files, block by block (files/README.md).
//
// The catalogue and the withdrawals are lists to which any run appends, so their blocks go to the
// end. Any other block keeps its place. If the book has recorded something else there, its own
// record stays in force.
#pragma once

#include <map>
#include <set>

#include "book/file_block.h"
#include "maintenance/carry/carry_target.h"

namespace casbook::daemon {

class CarriedFiles {
 public:
  explicit CarriedFiles(CarryTarget& target) : target_(target) {}

  // Precondition: the record is of the kind file_record.
  Result<void> carry(const log::Record& record);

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

  CarryTarget& target_;
  std::map<uint64_t, SharedList> lists_;
  std::set<uint64_t> parted_series_;
};

}  // namespace casbook::daemon
