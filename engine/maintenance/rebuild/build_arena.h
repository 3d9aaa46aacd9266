// Builds an arena from the newest valid checkpoint and the journal's later records. Its gate is
// closed in the last record's term.
//
// A single host then reserves and opens the next term, restarts the leases, journals that, and
// names the file. A cluster node retires the old file, names the new one, and follows.
//
// A crash leaves an unnamed file, which the next attempt removes. The windows are:
// - N1 The term is reserved, or (N2) opened but not journaled. The next attempt takes a later one.
// - N3 The opening is journaled. The next attempt continues after its marks, in a later term.
// - N4 A node's new file is filled, and the old one is unchanged.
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
  std::string checkpoint;  // empty if there is no valid checkpoint
  journal::CheckpointHeader header{};
  bool has_segments = false;
};

// Finds the files from which to build the book up to `to_lsn`. The journal determines the shape,
// and `wanted` the directory and permissions. Logs and skips invalid checkpoints. Errors: damaged
// if there is no starting point, foreign_journal, format_newer, storage errors.
Result<ArenaSource> find_source(const journal::Storage& storage, uint64_t journal_id,
                                const arena::CreateRequest& wanted,
                                uint64_t to_lsn = kWholeJournal);
// Reads all entries that recovery would need, and returns the error that it would meet.
Result<void> expect_recoverable(const journal::Storage& storage, const ArenaSource& source);

// Fills a file that has no name yet. With a `to_lsn`, it stops early at a resize order. Fails with
// a storage error, or with damaged, which includes a journal that ends too soon.
// A book that will be served keeps the journal's ID runs in step with it. A scratch book does not.
enum class BookUse { scratch, served };
Result<journal::Replayed> load_arena(const journal::Storage& storage, const ArenaSource& source,
                                     arena::Mapping& mapping, BookUse use = BookUse::scratch);

// After an OPEN, resumes the book's age and gives each lease its full TTL, since the deadlines came
// from another clock. With `shift_ns`, leases keep their remaining time instead. Calls `make_room`
// whenever the ring is full, and returns any error from it.
Result<void> restart_clocks(const commit::Store& store, log::LogWriter& writer,
                            const std::function<Result<void>()>& make_room,
                            std::optional<int64_t> shift_ns = std::nullopt);

struct FollowerArenaOptions {
  uint64_t promised_term = 0, cluster = 0, node = 0;
  const commit::Store* replaced = nullptr;  // the current file, whose sessions must move
  arena::ReplicaRole role = arena::ReplicaRole::following;
  uint64_t tolerated_lag_ms = 0;
};
// Builds a node's arena and replaces the current file with it. An error leaves that file in place.
Result<journal::Replayed> build_follower(const journal::Storage& storage, const ArenaSource& source,
                                         const FollowerArenaOptions& options);

struct Recovery {
  journal::Replayed replayed;
  std::unique_ptr<journal::Appender> appender;  // idle, and positioned after the arena's records
};
// Builds a single host's arena in a new term, with all its records synced. An error leaves no book.
// If there are `last_commits`, they are made in that term, which is then sealed.
using LastCommits = std::function<Result<void>(log::LogWriter&)>;
Result<Recovery> build_alone(journal::Storage& storage, const ArenaSource& source,
                             journal::JournalState& state, const journal::AppenderOptions& options,
                             const LastCommits& last_commits = {});
// Does the same in a file that has no name.
Result<Recovery> recover_into(arena::Mapping& mapping, journal::Storage& storage,
                              const ArenaSource& source, journal::JournalState& state,
                              const journal::AppenderOptions& options,
                              const LastCommits& last_commits);

// Journals the ring's records and publishes them as durable. No session may commit meanwhile.
Result<void> journal_all_records(const commit::Store& store, journal::Appender& appender,
                                 log::Follower& follower);
// Reserves the terms up to `term`, first on disk and then in `state`.
Result<void> promise_term(journal::Storage& storage, journal::JournalState& state, uint64_t term);

}  // namespace casbook::daemon
