// Keeps the history of a cluster's host complete. It fills gaps in the background, fetches what the
// scrub finds damaged, and knows what this host can give to the others.
#pragma once

#include "daemon/cluster/history_fetch.h"
#include "maintenance/host/background_job.h"
#include "maintenance/upkeep/served_arena.h"

namespace casbook::daemon {

// The node's main thread calls look() and stop(). Any thread may call the rest.
class ClusterHistory {
 public:
  using MustStop = std::function<bool()>;

  // The first two arguments must outlive this. `suspect` becomes OwnHistory::suspect.
  ClusterHistory(const Config& config, CatchUp& catch_up, std::function<void(uint64_t)> suspect)
      : config_(config), catch_up_(catch_up), own_{.suspect = std::move(suspect)} {}

  // Notes the members and what is committed, and begins to fill gaps if that is due. Never blocks.
  // `served` may be null. The caller holds the node's mutex.
  void look(const replicate::Node& node, const raft::Log& log, const ServedArena* served);
  void stop() { job_.stop(); }

  OwnHistory describe_own() const;
  // Blocks. The host may be this one, and need not be a member.
  Result<history::StoredRanges> ask(const raft::Server& host, const MustStop& must_stop) const;
  // Fetches all the records of `book` that this host lacks and another has. Blocks. Errors:
  // past_missing if a host that may have more does not answer; those of the fetch.
  Result<void> gather(const commit::Store& book, const MustStop& must_stop);
  // This must outlive the result.
  PeerRepairs offer_repairs();

 private:
  std::vector<raft::Server> list_members() const;
  RepairPeer address(const raft::Server& host, const MustStop& must_stop) const;
  std::vector<HistorySource> ask_other_members(const MustStop& must_stop) const;
  uint64_t count_reserved_bytes() const;
  Result<void> repair(const DamagedHistory& damaged, const MustStop& must_stop) const;
  void run_round(const history::Lineage& lineage);
  Result<void> complete(const history::StoredRanges& own, const history::Lineage& lineage,
                        bool is_first_try);

  const Config& config_;
  CatchUp& catch_up_;
  std::mutex completing_;  // around complete(); taken before mutex_
  // The job owns these three while it runs.
  int64_t next_round_ns_ = 0;
  int64_t pause_ns_ = 0;
  std::vector<raft::Server> members_of_round_;

  mutable std::mutex mutex_;  // of the next three
  OwnHistory own_;
  std::vector<raft::Server> members_;
  uint64_t checkpoint_bytes_ = 0;
  BackgroundJob job_{"history-fetch"};
};

// Raises the warning that stands until a ClusterHistory has found the history complete.
void report_incomplete_history(const std::string& obstacle = {});

}  // namespace casbook::daemon
