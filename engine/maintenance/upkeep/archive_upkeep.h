// Decides when the archive is compacted, and compacts it in a thread of its own. That thread also
// forecasts when the disk will be full.
#pragma once

#include "history/catalog.h"
#include "maintenance/host/background_job.h"
#include "maintenance/host/config.h"

namespace casbook::daemon {

class ArchiveUpkeep {
 public:
  ArchiveUpkeep(std::shared_ptr<history::Catalog> catalog, JournalConfig config)
      : catalog_(std::move(catalog)), config_(std::move(config)) {}
  // Gives up the work that is running.
  ~ArchiveUpkeep();
  ArchiveUpkeep(const ArchiveUpkeep&) = delete;
  ArchiveUpkeep& operator=(const ArchiveUpkeep&) = delete;

  // Begins when a checkpoint is requested or taken, and once a minute. It never blocks.
  void begin_if_due();
  std::optional<uint64_t> take_damaged_lsn() { return catalog_->take_damaged_lsn(); }

 private:
  Result<void> prepare_cold_directory(const std::string& directory) const;
  Result<void> compact();
  void compact_and_report();

  const std::shared_ptr<history::Catalog> catalog_;
  const JournalConfig config_;
  // The thread owns these while it runs.
  std::array<uint64_t, 3> checkpoint_{};
  int64_t due_ns_ = 0;
  BackgroundJob job_{"archivist"};
};

}  // namespace casbook::daemon
