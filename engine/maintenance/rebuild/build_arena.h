// Building an arena from a journal, on one host and in a group.
//
//   newest sound checkpoint, records behind it --> cells; the gate shut in the last record's term
//     a host alone   --next term promised--> OPEN, leases restarted --> journaled --> named
//     a node         --> the old file retired --> named; it follows until it is promoted
//
// Crash windows; each leaves a file without a name, which the next attempt removes. N1 the term is
// promised: the next attempt promises a later one. N2 opened, not journaled. N3 journaled: as N1,
// behind the marks of this attempt. N4 a node's file is filled, the old one is as it was.
#pragma once

#include <functional>

#include "journal/appender.h"
#include "journal/checkpoint.h"
#include "journal/replay.h"
#include "journal/state_file.h"
#include "log/follower.h"
#include "log/log_writer.h"

namespace casbook::daemon {

constexpr uint64_t kWholeJournal = UINT64_MAX;

struct ArenaSource {
  uint64_t journal_id = 0, to_lsn = kWholeJournal;
  arena::CreateRequest request;
  std::string checkpoint;  // empty: none is sound, or none was taken yet
  journal::CheckpointHeader header{};
  bool has_segments = false;
};

// Finds what the book is built from, up to `to_lsn`. The journal's shape wins over `wanted`, which
// gives directory and rights. An unsound checkpoint is logged and passed over. Errors: damaged
// (neither a checkpoint nor the first record), foreign_journal, format_newer, the storage's.
Result<ArenaSource> find_source(const journal::Storage& storage, uint64_t journal_id,
                                const arena::CreateRequest& wanted,
                                uint64_t to_lsn = kWholeJournal);
// Reads all entries that recovery would need, and returns the error that it would meet.
Result<void> expect_recoverable(const journal::Storage& storage, const ArenaSource& source);

// Fills a file that has no name yet. With a `to_lsn` it ends earlier where the log orders a resize.
// Errors: damaged, also where the journal ends too early; those of the storage.
// A book that will be served keeps the journal's ID runs in step with it. A scratch book does not.
enum class BookUse { scratch, served };
Result<journal::Replayed> load_arena(const journal::Storage& storage, const ArenaSource& source,
                                     arena::Mapping& mapping, BookUse use = BookUse::scratch);

// Gives all leases their whole TTL and resumes the book's age, behind an OPEN: deadlines were those
// of another clock. Calls `make_room` whenever the ring is full, and ends with its error.
// With `shift_ns`, leases keep their remaining time, as in Leases::restart_ttls().
Result<void> restart_clocks(const commit::Store& store, log::LogWriter& writer,
                            const std::function<Result<void>()>& make_room,
                            std::optional<int64_t> shift_ns = std::nullopt);

struct FollowerArenaOptions {
  uint64_t promised_term = 0, cluster = 0, node = 0;
  const commit::Store* replaced = nullptr;  // has the name now: its sessions are told to move
  arena::ReplicaRole role = arena::ReplicaRole::following;
  bool forwards = false;
};
// Builds a node's arena in the place of what has the name. After an error the name is as it was.
Result<journal::Replayed> build_follower(const journal::Storage& storage, const ArenaSource& source,
                                         const FollowerArenaOptions& options);

struct Recovery {
  journal::Replayed replayed;
  std::unique_ptr<journal::Appender> appender;  // settled; goes on behind what is in the arena
};
// Builds the arena of a host alone: whole, in a term that no caller has seen, all of it on disk.
// `seals_former_format`: such a book is named shut, to be upgraded. After an error no book is
// there.
Result<Recovery> build_alone(journal::Storage& storage, const ArenaSource& source,
                             journal::JournalState& state, const journal::AppenderOptions& options,
                             bool seals_former_format);

// Journals and syncs what the ring holds, and publishes it as durable. No session commits
// meanwhile.
Result<void> journal_all_records(const commit::Store& store, journal::Appender& appender,
                                 log::Follower& follower);
// Promises the terms up to `term`, on disk first.
Result<void> promise_term(journal::Storage& storage, journal::JournalState& state, uint64_t term);

}  // namespace casbook::daemon
