// Coming to serve a book: what is in memory, what is on disk, and what follows from both.
//
//   arena         journal            then
//   none          none               create: a new book, journaled from its first record
//   none          there              recover: rebuilt from checkpoint and journal, in a new term
//   not journaled none               adopt: followed from here on, durable from its first
//                                    checkpoint on
//   its own       there              resume: the journal goes on behind what was told to be durable
//   its own,      there              quarantined, removed, and recovered
//     but damaged, an older copy, or from before a reboot
//   not journaled there              the same where nothing was ever committed in it
//   another's, or one of both is missing: refused, nothing is touched
//
// A book of an earlier release has been converted before (migration/host). A node begins as
// node_ground.h says.
#pragma once

#include "journal/appender.h"
#include "journal/directory_storage.h"
#include "journal/state_file.h"
#include "maintenance/upkeep/served_arena.h"

namespace casbook::daemon {

// Finishes an installation, and reads whose journal it is; a state with id 0: the directory has
// none. The first step of every life of a daemon.
Result<journal::JournalState> open_journal(journal::Storage& storage);
// Refuses, with foreign_journal, a journal of another node, group or kind than is configured.
Result<void> expect_journal_of(const ClusterConfig& cluster, const journal::Storage& storage,
                               const journal::JournalState& state);

struct LockedJournal {
  std::unique_ptr<journal::DirectoryStorage> storage;
  LockFile lock;
  journal::JournalState state;
};
// Opens a journal for a command that writes it in the daemon's place. Errors: book_missing,
// already_served; no_permission: the daemon could not read what another user wrote.
Result<LockedJournal> lock_own_journal(const std::string& directory);

// Returns what is wrong with the log of an arena, by a quick look. Errors: damaged.
Result<void> check_ring(const commit::Store& store, const journal::Storage& storage);
// Returns where the journal goes on: behind what the arena knows to be durable. Errors: damaged.
Result<journal::JournalEnd> find_durable_end(const commit::Store& store,
                                             const journal::Storage& storage);

struct Opened {
  std::unique_ptr<ServedArena> arena;
  journal::JournalState state;
  std::unique_ptr<journal::Appender> appender;
  bool is_adopted = false;   // not journaled yet: a checkpoint has to be taken first
  uint64_t adopted_lsn = 0;  // the first that is journaled then
};

// Opens the term after one that a stop has shut; a quarantine stays. Promises it and the next one,
// to disk and to the arena, which is journaled from here on.
Result<void> open_gate(journal::Storage& storage, Opened& opened);

// Opens the book of a host alone, for a caller that holds the journal's lock. Its gate is open
// unless it is quarantined. Errors: already_served, foreign_journal, format_newer, format_older,
// no_permission, those of the storage, of the journal and of creating a book.
// `own_file`: the incarnation of a file that this daemon has just filled, and that needs no fsck.
Result<Opened> open_alone(const Config& config, journal::DirectoryStorage& storage,
                          uint64_t own_file = 0);

}  // namespace casbook::daemon
