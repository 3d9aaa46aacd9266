// Decides when a served book spills old payment IDs, and keeps its runs in order: one thread writes
// new runs, and another merges and repairs them. book/spill/README.md has the protocol.
#pragma once

#include "api/core.h"
#include "book/spill/spill_state.h"
#include "maintenance/host/background_job.h"
#include "spill/id_store.h"

namespace casbook::daemon {

// Fetches runs that overlap the gaps from other hosts into the journal's directory of runs.
using FetchRuns = std::function<Result<void>(std::span<const book::SpillRange> gaps,
                                             const std::function<bool()>& must_stop)>;

// All functions are thread-safe, and only stop() blocks.
class SpillScheduler {
 public:
  SpillScheduler(std::shared_ptr<api::Core> core, const std::string& journal_directory,
                 uint64_t journal_id);
  ~SpillScheduler() { stop(); }
  SpillScheduler(const SpillScheduler&) = delete;
  SpillScheduler& operator=(const SpillScheduler&) = delete;

  // Takes the next step of a spill, and begins the background work that is due. Returns
  // Backlog::unspilled_share.
  double look(bool may_commit);
  // Returns false if a follower has to wait with this entry until it has written its own run.
  bool may_apply(std::span<const std::byte> body);
  void repair_from(FetchRuns fetch);
  // Gives up the work that is running, and begins no other.
  void stop();

 private:
  double estimate_share();
  void begin_writing(const book::SpillState& state, bool is_known_durable);
  void write_run();
  void maintain_runs(const FetchRuns& fetch);
  void compact();
  void repair_gaps(const FetchRuns& fetch);
  Result<void> repair(std::span<const book::SpillRange> gaps, const FetchRuns& fetch);
  std::vector<book::SpillRange> find_gaps();

  const std::shared_ptr<api::Core> core_;
  spill::IdStore ids_;
  std::mutex mutex_;  // of the next three, and of calls that begin or stop a job
  FetchRuns fetch_;
  std::pair<uint64_t, double> sampled_{};  // the end of the log, and estimate_share() there
  bool is_stopped_ = false;
  // Each job owns its own of these while it runs.
  int64_t next_write_ns_ = 0;
  int64_t next_compaction_ns_ = 0;
  int64_t next_merge_ns_ = 0;
  int64_t next_repair_ns_ = 0;
  uint64_t reported_set_aside_ = 0;
  uint64_t reported_repaired_ = 0;
  BackgroundJob writer_{"spiller", Haste::work};
  BackgroundJob compactor_{"id-merger"};
};

// Keeps the runs of a journal in step with a book that is being built from it.
class BuiltBookRuns {
 public:
  BuiltBookRuns(std::string journal_directory, uint64_t journal_id)
      : journal_directory_(std::move(journal_directory)), journal_id_(journal_id) {}

  // Writes the run that the entry needs, unless it exists.
  Result<void> before_entry(const commit::Store& store, std::span<const std::byte> body) const;
  // Drops the runs that the book has not reached, and publishes the others.
  Result<void> settle(const commit::Store& store, const arena::CreateRequest& book) const;

 private:
  const std::string journal_directory_;
  const uint64_t journal_id_;
};

}  // namespace casbook::daemon
