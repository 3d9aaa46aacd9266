// Keeps an attached book's journal while it is served: the threads around an Appender.
//
//   collector   follows the log; wakes when a caller waits, else every flush interval;
//               writes, syncs and publishes a small entry by itself
//   completer   what is on disk: tells the arena, wakes the callers, lets the ring go on
//   preparer    the next segment
//
// Failures end it: the arena says so, and nothing is acknowledged any more (Appender, A5). A full
// disk does not: it goes on when there is room again, and until then the ring fills.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>

#include "arena/event.h"
#include "daemon/metrics/sync_recorder.h"
#include "journal/appender.h"
#include "journal/sync_pacer.h"
#include "maintenance/upkeep/served_arena.h"

namespace casbook::daemon {

class Keeper {
 public:
  // `arena` holds its ring from the appender's next LSN at the latest. Both must outlive this.
  Keeper(ServedArena& arena, journal::Appender& appender, const JournalConfig& config);
  // Stops at once; what is under way is waited for.
  ~Keeper();
  Keeper(const Keeper&) = delete;
  Keeper& operator=(const Keeper&) = delete;

  Result<void> start();
  // Everything up to the end of the log, as of a book that is shut. Blocking. Errors: the failure;
  // no_space when the disk is full and there is no next segment.
  Result<void> drain();
  // The failure that ended it, if one did.
  std::optional<Error> failure() const;

 private:
  void collect();
  void complete();
  void prepare();
  void publish();
  void wait_for_more(journal::Appender::Taken taken, uint64_t demand_ticket, uint64_t kick_ticket);
  uint64_t choose_blocking_bytes_max(int64_t now_ns);
  void pace(uint64_t records, int64_t began_ns);
  void note_stuck(bool is_stuck);
  void wake_preparer();
  void fail(const Error& error);
  bool must_stop() const;
  bool is_over() const;
  void note_space(const Result<void>& prepared);

  ServedArena& arena_;
  const commit::Store& store_ = arena_.store();
  journal::Appender& appender_;
  const int64_t flush_interval_ns_;
  arena::EventLine kick_{};  // of this process: something completed, or a segment is there
  int64_t queue_due_ns_ = 0;  // the collector's own
  journal::SyncPacer pacer_;  // likewise
  std::mutex publishing_;     // collector and completer both publish; taken before `mutex_`
  SyncRecorder syncs_;

  mutable std::mutex mutex_;  // of the flags below
  std::condition_variable changed_;
  bool stopping_ = false, is_full_ = false;
  bool is_collected_ = false;  // the collector has ended: nothing more is taken
  bool is_stuck_ = false;      // the last that was taken found no segment
  std::optional<Error> failure_;

  std::vector<std::thread> threads_;  // in the order above
};

}  // namespace casbook::daemon
