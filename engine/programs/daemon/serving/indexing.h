// Decides when the index of the history is updated, and updates it in a thread of its own. Only a
// book with an active archive is indexed.
#pragma once

#include "daemon/runtime/background_job.h"
#include "history/index/indexer.h"

namespace casbook::daemon {

class Indexing {
 public:
  Indexing(std::shared_ptr<past::Catalog> catalog, std::string journal_directory);
  // Gives up the update that is running.
  ~Indexing();
  Indexing(const Indexing&) = delete;
  Indexing& operator=(const Indexing&) = delete;

  // Begins an update if enough records are new, a checkpoint was taken, or the last update failed.
  // May be called at any rate, and never blocks.
  void begin_if_due();

 private:
  void update();

  const std::shared_ptr<past::Catalog> catalog_;
  const std::shared_ptr<api::Core> core_ = catalog_->core();
  const std::string directory_;
  past::IndexerOptions options_;
  // These describe the last update. Its thread owns them while it runs.
  uint64_t handled_lsn_ = 0;
  uint64_t checkpoint_ms_ = 0;
  int64_t rest_until_ns_ = 0;
  bool has_failed_ = false;
  BackgroundJob job_{"indexer"};
};

}  // namespace casbook::daemon
