// Compares the book in memory with its journal before that memory becomes a checkpoint.
//
// Checkpoints replace the records before them, and backups and copies for other hosts are made from
// checkpoints. Without this check a flipped bit would reach all of those unnoticed.
#pragma once

#include <functional>
#include <optional>

#include "commit/store.h"
#include "journal/storage.h"
#include "journal/value_sum.h"

namespace casbook::daemon {

// One object serves one arena, and is used by one thread at a time.
class MemoryCheck {
 public:
  MemoryCheck(const commit::Store& store, const journal::Storage& storage, uint64_t journal_id)
      : store_(store), storage_(storage), journal_id_(journal_id) {}

  // Checks `value_sum` (journal/value_sum.h), the sum of the book at `position`, against the newest
  // checkpoint and the records after it, which must be synced. If they differ, it quarantines the
  // book and logs `book_diverged`. If those files cannot be read it logs a warning and succeeds,
  // because a new checkpoint is then the only repair. Blocks. Errors: damaged, wait_cancelled.
  // `change` reaches up to `position`, and saves reading the records.
  Result<void> compare(Position position, uint64_t value_sum,
                       const std::function<bool()>& must_stop = {},
                       std::optional<journal::SumChange> change = {});
  // Does the same for a book in which no session commits.
  Result<void> compare_idle_book();
  // Returns true only if the journal can be read and gives another sum than that book. It neither
  // logs nor quarantines.
  bool is_proven_changed(const std::function<bool()>& must_stop) const;

 private:
  struct KnownSum {
    Position position;
    uint64_t value = 0;
  };

  // Returns nothing for an adopted book that has no checkpoint yet.
  Result<std::optional<KnownSum>> find_base(Position position) const;
  Result<uint64_t> advance(const KnownSum& base, Position position,
                           const std::function<bool()>& must_stop) const;
  Error report_divergence(Position since, Position position) const;

  const commit::Store& store_;
  const journal::Storage& storage_;
  const uint64_t journal_id_;
  std::optional<KnownSum> last_;  // saves reading the last checkpoint again
};

}  // namespace casbook::daemon
