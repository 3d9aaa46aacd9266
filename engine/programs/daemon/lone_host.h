// One life of the daemon of a host alone: its main thread, around a Keeper.
#pragma once

#include "api/core.h"
#include "daemon/serving/history_service.h"
#include "journal/directory_storage.h"
#include "maintenance/host/config.h"
#include "maintenance/host/stop_signal.h"
#include "maintenance/upkeep/table_growth.h"

namespace casbook::daemon {

// What a life that founded a group leaves to the next.
struct Grown {
  ClusterConfig cluster;
  std::shared_ptr<api::Core> core;  // while it is attached, sessions see that the daemon lives
};

// What a life that resized the book leaves to the next.
struct ResizedFile {
  uint64_t incarnation = 0;
  int64_t shut_ns = 0;  // when payments began to pause
  // Freeing the old file and the old journal takes time, so they stay open until the pause is over.
  std::shared_ptr<api::Core> former{};
  std::vector<std::unique_ptr<journal::File>> former_journal{};
};

// What outlasts the lives of a daemon.
struct Legacy {
  TableGrowth table_growth;
  HistoryService& history;
  Grown grown{};
  ResizedFile resized{};
  bool has_sound_copy = false;  // as in Ground
};

// Opens the book and serves it until told to stop or to grow into a cluster, until it is resized,
// or until its file is lost. The caller holds the journal's lock. Errors: those of open_alone(),
// and what ended it.
Result<Left> serve_alone(const Config& config, journal::DirectoryStorage& storage,
                         const StopSignal& stop, Legacy& legacy);

}  // namespace casbook::daemon
