// Remembers where the recent entries of a journal begin, which spares readers a search on the disk.
//
// An offset is only a hint, which EntryReader::try_jump() checks. Any thread may call.
#pragma once

#include <deque>
#include <mutex>

#include "journal/entry_reader.h"

namespace casbook::past {

class EntryOffsets {
 public:
  // Returns the one table that all readers of this directory in the process share.
  static std::shared_ptr<EntryOffsets> share(const std::string& journal_directory);

  // Ignores an entry that is not after the last one.
  void note(const journal::Entry& entry);
  // Returns the offset of an entry shortly before the record, or 0.
  uint64_t find(uint64_t lsn) const;

 private:
  struct Place {
    uint64_t first_lsn;
    uint64_t offset;
  };

  mutable std::mutex mutex_;
  std::deque<Place> places_;
};

}  // namespace casbook::past
