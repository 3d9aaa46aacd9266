// Bringing the cells of a book forward by records. Entries are checked in parallel (oneTBB). Their
// records are then applied in order, each after the comparison that a follower makes.
#pragma once

#include <functional>

#include "commit/store.h"
#include "journal/entry_reader.h"

namespace casbook::journal {

// `words`: one encoded record. Its changes into `store`, which nobody else sees. damaged: it is no
// record, or names a cell that is not there. It compares nothing, and takes records in any order.
Result<void> apply_record(const commit::Store& store, std::span<const uint64_t> words);

// Is called with the body of each entry while the cells have all earlier records. Its error ends
// the replay.
using BeforeEntry = std::function<Result<void>(std::span<const std::byte> body)>;

struct Replayed {
  JournalEnd end;  // of the journal
  uint64_t records = 0, entries = 0;
  bool was_torn = false;
  bool has_met_resize = false;  // it ended before `to_lsn`, in front of a resize_order.h
  // Positions of the OPEN marks met, oldest first.
  std::vector<Position> terms;
  Position last;  // of the last record applied; {}: none was
};
// Applies the records from `from_lsn` to the end of the journal, or to `to_lsn`: then later entries
// are not looked at, and `end` is not told. `store` has all records before `from_lsn`. Errors:
// damaged, also for a divergence (record_replay.h); those of the storage.
Result<Replayed> replay(const commit::Store& store, const Storage& storage, uint64_t journal_id,
                        uint64_t from_lsn, uint64_t to_lsn = UINT64_MAX,
                        const BeforeEntry& before_entry = {});

}  // namespace casbook::journal
