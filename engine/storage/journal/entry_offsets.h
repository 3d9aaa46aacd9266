// Remembers where the recent entries of a journal are, which spares readers a search on the disk.
//
// A place is only a hint, which EntryReader::try_jump() checks. Any thread may call.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <string>

namespace casbook::journal {

struct EntryHeader;

struct EntryHint {
  uint64_t first_lsn = 0;
  uint32_t block = 0;  // in its segment, or 0 if the entry is not known
  uint32_t bytes = 0;
};

class EntryOffsets {
 public:
  // Returns the one table that all users of this directory in the process share.
  static std::shared_ptr<EntryOffsets> share(const std::string& journal_directory);

  // Forgets the entries that this one replaces.
  void note_written(const EntryHeader& header, uint64_t offset);
  // This is for the entries of an earlier process. It ignores one that is not after the last.
  void note_read(const EntryHeader& header, uint64_t offset);
  // Returns the last known entry that begins at or before the record.
  EntryHint find(uint64_t lsn) const;

 private:
  bool is_among_written(uint64_t lsn) const;

  mutable std::mutex mutex_;
  std::deque<EntryHint> read_;
  std::deque<EntryHint> written_;
};

}  // namespace casbook::journal
