// Finds damage in a journal's segments, and writes a damaged entry again from another node's copy.
//
// The copy is not trusted. It is used only if the header that is made from it has a checksum which
// this journal still knows, so the repaired entry has exactly the bytes that it had before. A crash
// during the write leaves the entry damaged, and its intact blocks are not written.
#pragma once

#include <optional>

#include "journal/copy.h"

namespace casbook::journal {

// Returns whether an error means that a file's bytes are wrong.
constexpr bool is_damage(Code code) {
  return code == Code::damaged || code == Code::truncated || code == Code::foreign_file;
}

struct JournalDamage {
  Error error;
  std::optional<JournalEnd> after{};  // the last sound entry, unless the segments cannot be listed
  bool may_be_torn = false;  // nothing in this journal proves that the entry was ever synced
};

struct DamageSearch {
  uint64_t from_lsn = 0;  // as in list_segments()
  // The records before this one are committed and synced, and later ones are not read. Without it,
  // the journal is read to its end, and must not be written meanwhile.
  std::optional<uint64_t> end_lsn{};
  bool reports_torn_tail = false;
};

// Returns the first damage. Errors: those of the storage, such as book_missing if a segment was
// removed meanwhile.
Result<std::optional<JournalDamage>> find_damage(const Storage& storage, uint64_t journal_id,
                                                 const DamageSearch& search = {});

// Returns the term of the entry that follows `after`, or 0 if its header is not intact.
uint64_t read_term_after(const Storage& storage, uint64_t journal_id, const JournalEnd& after);

// Writes and syncs the entry that follows `after`. Returns false, and changes nothing, unless the
// journal proves that `copy` is that entry. Errors: those of the storage.
Result<bool> repair_entry(Storage& storage, uint64_t journal_id, const JournalEnd& after,
                          const CopyEntry& copy);
// Does the same without that proof, and returns false only if the segment has no room for `copy`.
// Precondition: a torn tail follows `after`, and `copy` continues the log.
Result<bool> overwrite_torn_entry(Storage& storage, uint64_t journal_id, const JournalEnd& after,
                                  const CopyEntry& copy);

}  // namespace casbook::journal
