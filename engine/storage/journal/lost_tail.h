// Detects that a single host's journal has lost its last entries without a trace.
//
// Entries that read as zeros look like entries that were never written. So the daemon keeps a
// witness in the journal's directory, which says how far the journal was durable.
#pragma once

#include "journal/state_file.h"
#include "journal/witness_file.h"

namespace casbook::journal {

constexpr const char* kOwnWitnessName = "witness";

// Returns the witness in the directory. It is empty unless it is readable and describes this
// journal, on a single host.
Witnessed read_own_witness(const Storage& storage);

// Returns the LSN at which the segments and checkpoints end, if that is before `lsn`. Returns
// nothing if they cannot be read, because recovery reports that. Reads at most the last segment and
// one checkpoint. Precondition: no daemon writes the journal.
std::optional<uint64_t> find_end_before(const Storage& storage, uint64_t journal_id, uint64_t lsn);

// Returns the error `damaged` for a journal that ends before a position that was durable.
Error describe_lost_tail(const Storage& storage, uint64_t end_lsn, Position durable);

// Records in the witness that an operator gives up all records after `last`. Call it before
// the cut. Errors: those of the storage.
Result<void> note_cut(Storage& storage, Position last);

}  // namespace casbook::journal
