// The main loop of a single host's daemon, from opening the book until it stops or must reopen it.
#pragma once

#include "api/core.h"
#include "daemon/serving/history_service.h"
#include "journal/directory_storage.h"
#include "maintenance/host/config.h"
#include "maintenance/host/stop_signal.h"
#include "maintenance/upkeep/table_growth.h"

namespace casbook::daemon {

// The state that is kept from founding a cluster until the book is reopened.
struct Grown {
  ClusterConfig cluster;
  std::shared_ptr<api::Core> core;  // keeps the daemon attached, so sessions see it as alive
};

// The state that is kept from a resize until the book is reopened.
struct ResizedFile {
  uint64_t incarnation = 0;
  int64_t shut_ns = 0;  // when payments began to pause
  // Freeing the old file and the old journal takes time, so they stay open until the pause is over.
  std::shared_ptr<api::Core> former{};
  std::vector<std::unique_ptr<journal::File>> former_journal{};
};

// The state that a daemon keeps when it reopens its book.
struct Legacy {
  TableGrowth table_growth;
  HistoryService& history;
  Grown grown{};
  ResizedFile resized{};
  bool has_sound_copy = false;  // as in Ground
};

// Opens the book and serves it until a stop, a conversion to a cluster, a resize, or the loss of
// its file. The caller holds the journal's lock. Returns any error of opening or serving.
Result<Left> serve_alone(const Config& config, journal::DirectoryStorage& storage,
                         const StopSignal& stop, Legacy& legacy);

}  // namespace casbook::daemon
