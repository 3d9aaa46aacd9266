// Reads everything that a book has on disk in the background, at a bounded rate, so that damage is
// found while memory or another host can still replace the data. It also runs the audit.
//
// Damage that remains is a trouble, and is looked at again after each checkpoint.
#pragma once

#include "maintenance/host/background_job.h"
#include "maintenance/host/config.h"
#include "maintenance/upkeep/scrub_pass.h"

namespace casbook::daemon {

// One thread at a time calls it, and only the destructor blocks.
class Scrub {
 public:
  Scrub(std::shared_ptr<api::Core> core, journal::Storage& storage, uint64_t journal_id,
        const Config& config);
  ~Scrub();
  Scrub(const Scrub&) = delete;
  Scrub& operator=(const Scrub&) = delete;

  void repair_from(PeerRepairs repairs) { repairs_ = std::move(repairs); }
  // Has the journal and the checkpoints read soon and without a limit, because a reader has failed.
  void hurry() { is_urgent_pass_wanted_ = true; }
  // Has the archive's file with that record checked soon, because a reader has failed there.
  void suspect_history(uint64_t lsn);
  // `find_end_lsn` returns the LSN before which all records are committed and on this disk.
  void begin_if_due(const std::function<uint64_t()>& find_end_lsn);

 private:
  void run_pass(const ScrubPlan& plan, bool is_whole, const std::set<uint64_t>& suspect_lsns);

  const std::shared_ptr<api::Core> core_;
  journal::Storage& storage_;
  const uint64_t journal_id_;
  const Config& config_;
  PeerRepairs repairs_;
  bool is_urgent_pass_wanted_ = false;
  std::set<uint64_t> suspect_lsns_;
  // The job owns the following while it runs.
  int64_t next_urgent_ns_ = 0;
  int64_t next_pass_ns_;
  int64_t next_recheck_ns_ = INT64_MAX;
  bool has_damage_ = false;
  uint64_t checkpoint_ms_ = 0;  // of the newest one when the last pass began
  ArchiveProgress archive_;
  BackgroundJob job_{"scrub"};
};

}  // namespace casbook::daemon
