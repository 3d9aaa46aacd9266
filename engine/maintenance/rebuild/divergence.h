// Finding the first record that a faulty host computed from wrong memory, and going on without it.
//
// Every host of a cluster has that record in its journal, and every sound host refuses it. The
// records before it give the state of the sound hosts. The record itself and all later ones are
// given up, because each of them may rest on the wrong value.
//
// All functions build the book in a file of `shm_directory` that never gets a name. They block.
// Errors: no_memory, book_missing (no journal), and those of reading the journal.
#pragma once

#include <casbook/book.h>
#include <casbook/log.h>

#include "maintenance/rebuild/point_in_time.h"

namespace casbook::daemon {

struct DivergentRecord {
  Error refusal;       // as a rebuild reports it, with the record's position
  ArenaSource source;  // from which the records before it can be replayed
};

// Replays the journal from its oldest usable start, because a later checkpoint may have been taken
// from the wrong memory. Returns nothing if each record continues from those before it.
Result<std::optional<DivergentRecord>> find_divergent_record(const journal::Storage& from,
                                                             const std::string& shm_directory);

// Returns the refusal of a divergent record, and no other error. A book that cannot be built here,
// for lack of memory for example, is compared when its daemon builds it.
Result<void> expect_no_divergent_record(const journal::Storage& from,
                                        const std::string& shm_directory);

// Passes each record after `lsn` to `take`, up to a resize: later records name other cells.
Result<void> read_records_after(const journal::Storage& from, uint64_t journal_id, uint64_t lsn,
                                const std::function<Result<void>(std::span<const uint64_t>)>& take);

using FindAccount = std::function<Result<AccountInfo>(Account)>;
// Passes the divergent record and all later ones to `sink`, with a way to name their accounts that
// stays valid until the last call.
Result<void> read_lost_records(
    const journal::Storage& from, const DivergentRecord& divergent,
    const std::function<void(const LogRecord&, const FindAccount&)>& sink);

// Returns the source that ends with the last record before the divergent one.
Result<ArenaSource> plan_sound_part(const DivergentRecord& divergent);

}  // namespace casbook::daemon
