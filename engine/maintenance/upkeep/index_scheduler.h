// Decides when the index of the history is updated, and updates it in threads of its own. Only a
// book with an active archive is indexed.
#pragma once

#include "history/index/indexer.h"
#include "maintenance/host/background_job.h"

namespace casbook::daemon {

class IndexScheduler {
 public:
  IndexScheduler(std::shared_ptr<history::Catalog> catalog, std::string journal_directory,
                 history::JournalPass& pass);
  // Gives up the update that is running.
  ~IndexScheduler();
  IndexScheduler(const IndexScheduler&) = delete;
  IndexScheduler& operator=(const IndexScheduler&) = delete;

  // Begins an update if enough records are new, a checkpoint was taken, or the last update failed.
  // May be called at any rate, and never blocks.
  void begin_if_due();
  // Returns how many new durable records are not indexed. It is 0 after a failure, which slower
  // payments would not cure.
  uint64_t count_lag() const;

 private:
  void update();
  void begin_merging_if_due(uint64_t durable_lsn);

  const std::shared_ptr<history::Catalog> catalog_;
  const std::shared_ptr<api::Core> core_ = catalog_->core();
  const std::string directory_;
  history::IndexerOptions options_;
  // These describe the last update. Its thread owns them while it runs.
  uint64_t handled_lsn_ = 0;
  uint64_t checkpoint_ms_ = 0;
  int64_t rest_until_ns_ = 0;
  bool has_failed_ = false;
  // Relaxed: a stale value makes the journal pause a little longer, or delays a merge.
  base::PrivateAtomic<uint64_t> indexed_lsn_{};   // UINT64_MAX if there is no lag to count
  base::PrivateAtomic<uint64_t> change_count_{};  // of the runs
  // The merger's thread owns these while it runs.
  uint64_t merged_change_count_ = 0;
  int64_t merge_rest_until_ns_ = 0;
  BackgroundJob job_{"indexer"};
  BackgroundJob merger_{"index-merger"};
};

}  // namespace casbook::daemon
