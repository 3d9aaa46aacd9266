// What Book, Session and the log readers share: one process's view of one book.
#pragma once

#include <memory>

#include <casbook/book.h>

#include "api/handle_stamps.h"
#include "api/kept_sockets.h"
#include "arena/arena.h"
#include "arena/attachment.h"
#include "base/clock.h"
#include "book/accounts/accounts.h"
#include "book/ids/payment_ids.h"
#include "lease/leases.h"
#include "log/durable.h"

namespace casbook::api {

struct Core {
  explicit Core(std::unique_ptr<arena::Mapping> mapped);

  bool is_forked() const { return mapping->is_forked(); }
  // Another file has, or is about to have, this book's name.
  bool has_retired() const { return store.replication().retired.load_relaxed() != 0; }
  // The same, or the file was removed, renamed or replaced. Looks at its name when the last look is
  // 100 ms old.
  bool has_moved() const { return has_retired() || !mapping->name().holds(base::wall_clock_ms()); }
  // As of now: for who was refused here.
  bool has_moved_by_now() const { return has_retired() || !mapping->name().holds(); }
  // A single host's daemon has begun to resize the book out of this file or into it.
  bool has_resize_announced() const {
    return store.replication().resize_until_ns.load_relaxed() > 1;  // see live_resize.h
  }
  // A daemon gives the name to the same book, with the same accounts under their handles.
  bool has_successor() const {
    return store.is_replicated() || (has_retired() && has_resize_announced());
  }
  // Has moved, and who had it open is not taken along.
  bool is_lost() const {
    return has_moved() && (!has_successor() || is_stranded.load_relaxed() != 0);
  }
  // This book was found to be another than the cluster's.
  bool has_diverged() const { return store.replication().diverged.load_relaxed() != 0; }

  std::unique_ptr<arena::Mapping> mapping;
  commit::Store store;
  arena::LifeWatch lives{*mapping};
  book::Tables tables;
  book::Accounts accounts;
  HandleStamps handles{accounts, tables.reserved_accounts()};
  book::PaymentIds ids;                           // for look-ups; sessions have their own
  mutable base::AtomicU64 daemon_seen_ns{};       // monotonic; when its daemon was seen alive
  // Not 0: the file that has the name now is another book, or is not attached by this one.
  // Relaxed: each call tries to follow the name itself before it reads this.
  base::AtomicU64 is_stranded{};
  mutable KeptSockets history_sockets;
  std::unique_ptr<arena::Attachment> attachment;  // null: read-only. Last: freed first.
};

// Book::attach() and observe().
Result<std::shared_ptr<Core>> open_core(const std::string& directory, std::string_view name,
                                        arena::Access access,
                                        arena::Layouts layouts = arena::Layouts::converted);

// level_unavailable, and why, where this book cannot give that level, or not any more, or not now:
// a daemon's death shows within 10 ms.
Result<void> check_level(const Core& core, Level level);
// Of that only what stands in the way until a daemon is started again: no journal, or one that has
// failed or was closed. Where its daemon was killed the next one goes on with what it finds.
Result<void> check_journal(const Core& core);
// Nothing more is published in this file: it has moved. Of one that was removed, a daemon that
// lives journals first what was committed.
bool is_over(const Core& core);
// Book::wait(), for sessions too. Also book_moved: this file is over, ask in the next one.
Result<void> wait(const Core& core, Position position, Level level,
                  std::chrono::milliseconds timeout);
// The same for a position that was read from this book just now, so that it is known to be held,
// however long ago its term ended.
Result<void> wait_held(const Core& core, Position position, Level level,
                       std::chrono::milliseconds timeout);
// Waits until a majority of the cluster has the position in memory. That is not a level, because a
// crash can still undo the position. It fails like wait_held() or wait().
Result<void> wait_for_majority(const Core& core, Position position, bool is_known_held,
                               std::chrono::milliseconds timeout);
// Where no cluster keeps the book, or this host leads it as of now: nothing. Else why nothing can
// be committed here.
Result<void> check_leading(const Core& core);
// For people, and for answers that a stale value only makes late.
arena::ReplicaRole role_of(const Core& core);
// not_leader, with who leads.
Error not_leader(const Core& core);
// Nothing is committed in this file by now, whatever the request.
bool is_shut(const Error& refusal);
// What such a refusal means to a caller: who leads, or that the book has moved.
Error why_shut(const Core& core, const Error& refusal);
// Shuts the gate under a quarantine, whatever the term.
void quarantine(const commit::Store& store);
// Returns whether no failover can drop what was opened at `opened`.
bool is_opening_settled(const Core& core, Position opened);
// In a cluster: until what was opened at `opened` is durable, so that no handle of an opening
// that is undone is given out. outcome_unknown.
Result<void> wait_for_opening(const Core& core, Position opened);
Position opening_of(const Core& core, Account account);
Position opening_of(const Core& core, const LedgerInfo& ledger);
// What was found or opened, when wait_for_opening() allows it.
template <class T>
Result<T> once_covered(const Core& core, Result<T> found) {
  if (!found || !core.store.is_replicated()) return found;
  if (auto covered = wait_for_opening(core, opening_of(core, *found)); !covered)
    return covered.error();
  return found;
}
// That this host leads, and that a majority has `position`. not_leader, wait_timeout.
Result<void> confirm(const Core& core, Position position, std::chrono::milliseconds timeout);
// Whether the daemon that keeps the journal lives. Costs system calls.
bool is_daemon_alive(const Core& core);
BookStatus read_status(const Core& core);
ClusterStatus read_cluster_status(const Core& core);
BookActivity read_activity(const Core& core);
JournalStatus read_journal_status(const Core& core, std::span<const FollowerStatus> followers);

// Book::best_level(), of one file.
inline Level best_level(const Core& core) {
  const bool is_kept = log::is_journaled(core.store) || core.store.is_replicated();
  return is_kept ? Level::durable : Level::memory;
}

}  // namespace casbook::api
