// One file of a book and the daemon's state for it: the lock, the journal's subscription,
// checkpoints, and the clock watch. Single hosts and cluster nodes both use it.
//
//   lock_arena() --> hold_ring() --> begin_service() --> look_after(), every 20 ms
//
// After begin_service(), any thread may call it, but only one thread may call look_after().
#pragma once

#include <array>

#include "api/core.h"
#include "base/assert.h"
#include "log/follower.h"
#include "maintenance/host/lock_file.h"
#include "maintenance/upkeep/archive_upkeep.h"
#include "maintenance/upkeep/checkpoints.h"
#include "maintenance/upkeep/clock_watch.h"
#include "maintenance/upkeep/hold_expiry.h"
#include "maintenance/upkeep/index_scheduler.h"
#include "maintenance/upkeep/limit_warnings.h"
#include "maintenance/upkeep/scrub.h"
#include "maintenance/upkeep/spill_scheduler.h"

namespace casbook::daemon {

struct LockedArena {
  std::shared_ptr<api::Core> core;
  LockFile lock;
};
// Attaches the configured book. Errors: those of attaching; already_served.
Result<LockedArena> lock_arena(const Config& config,
                               arena::Layouts layouts = arena::Layouts::converted);

class ServedArena {
 public:
  ServedArena(const Config& config, LockedArena locked)
      : config_(config), locked_(std::move(locked)) {}

  // Registers the journal as a subscriber, and gives the file the configured rights.
  Result<void> hold_ring(log::Follower::Start start, uint64_t founding_digest = 0);
  // Records this daemon in the file. `equip` configures checkpoints before any segment is removed.
  void begin_service(journal::Storage& storage, uint64_t journal_id,
                     const std::function<void(Checkpoints&)>& equip);
  // Begins a checkpoint, an update of the index or a scrub when it is due, keeps the book's age,
  // ends due holds, spills old payment IDs, and watches the clock.
  void look_after(uint64_t bytes_written, bool may_commit);
  // Removes the segments that no checkpoint needs, up to entry `log_base`, when an argument differs
  // from the last call's. Never blocks.
  void keep_segments(uint64_t segments_begun, uint64_t log_base = UINT64_MAX,
                     uint64_t held_from_lsn = UINT64_MAX);
  // Returns the last entry that no checkpoint needs, or 0.
  uint64_t superfluous_index() const;
  // Cancels the current checkpoint and all later ones, and stops indexing, spilling and the scrub.
  void end_checkpoints();
  // These forward to the Scrub, if there is one.
  void repair_from(PeerRepairs repairs);
  void hurry_scrub();
  void suspect_history(uint64_t lsn);

  // Seals the open term, also one that a lifted quarantine opens meanwhile.
  void shut() const;
  // Publishes the journal's state, and wakes the callers that wait for a level.
  void publish_state(arena::JournalState state, Code code = {}) const;
  // Sleeps until demand() is notified after `ticket`, or for the flush interval. With
  // journal.spin_us it polls first, unless the book is idle. Only the collector calls it.
  void await_demand(uint64_t ticket);
  // Returns how long to wait after so many new records, so that the background work keeps up.
  std::chrono::nanoseconds find_pause(uint64_t records) const;
  // Allows the ring to overwrite the records before `lsn`.
  void release_up_to(uint64_t lsn);

  const std::shared_ptr<api::Core>& core() const { return locked_.core; }
  const commit::Store& store() const { return core()->store; }
  const arena::Mapping& mapping() const { return *core()->mapping; }
  const journal::BookShape& shape() const { return shape_; }
  log::Follower& follower() {
    CASBOOK_ASSERT(follower_);
    return *follower_;
  }
  // Null before begin_service() and after end_checkpoints(). Only their thread may call it.
  Checkpoints* checkpoints() { return checkpoints_.get(); }
  // Null before begin_service().
  SpillScheduler* spilling() const { return spilling_.get(); }
  arena::EventLine& demand() const { return store().own_event(arena::kDemandEvent); }
  uint64_t term() const { return gate() >> 1; }
  bool is_open() const { return gate() & 1; }
  bool is_quarantined() const { return !is_open() && store().closed_code() == Code::quarantined; }
  Position position() const;  // of its last record

 private:
  // [gate] The value is only inspected.
  uint64_t gate() const { return store().control().gate.load_acquire(); }

  const Config& config_;
  LockedArena locked_;
  journal::BookShape shape_{};
  ClockWatch clock_watch_;
  HoldExpiry hold_expiry_{*locked_.core};
  TermWatch term_watch_;
  std::unique_ptr<SpillScheduler> spilling_;
  bool was_demanded_ = false;  // the collector's last wait was ended by a caller

  base::PrivateAtomic<int64_t> record_pause_ns_{};  // Relaxed: it only paces the journal.
  std::mutex releasing_;
  std::optional<log::Follower> follower_;
  mutable std::mutex mutex_;  // guards the members below
  std::unique_ptr<Checkpoints> checkpoints_;
  std::unique_ptr<ArchiveUpkeep> archive_upkeep_;
  std::unique_ptr<IndexScheduler> indexing_;
  std::unique_ptr<Scrub> scrub_;
  std::array<uint64_t, 3> segments_kept_for_{};
};

// Reports that the journal has no next segment, or has one again. `arena` may be null.
void report_journal_space(const Result<void>& prepared, const ServedArena* arena);

}  // namespace casbook::daemon
