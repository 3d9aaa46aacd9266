// One life of the daemon of a host alone: its main thread, around a Keeper.
#pragma once

#include "api/core.h"
#include "daemon/runtime/config.h"
#include "daemon/runtime/stop_signal.h"
#include "journal/directory_storage.h"

namespace casbook::daemon {

// What a life that founded a group leaves to the next.
struct Grown {
  ClusterConfig cluster;
  std::shared_ptr<api::Core> core;  // while it is attached, sessions see that the daemon lives
};

// Opens the book and serves it until told to stop or to grow, or until its file is lost. The caller
// holds the journal's lock. Errors: those of open_alone(), and what ended it.
Result<Left> serve_alone(const Config& config, journal::DirectoryStorage& storage,
                         const StopSignal& stop, Grown& grown);

}  // namespace casbook::daemon
