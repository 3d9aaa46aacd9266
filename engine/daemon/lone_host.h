// One life of the daemon of a host alone: its main thread, around a Keeper.
#pragma once

#include "daemon/config.h"
#include "daemon/stop_signal.h"
#include "journal/directory_storage.h"

namespace casbook::daemon {

// Opens the book and serves it until told to stop, or until its file is lost. The caller holds the
// journal's lock. Errors: those of open_alone(), and what ended it.
Result<Left> serve_alone(const Config& config, journal::DirectoryStorage& storage,
                         const StopSignal& stop);

}  // namespace casbook::daemon
