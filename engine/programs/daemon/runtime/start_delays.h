// What a daemon waits for before it opens its book. The waits return false if it is told to stop.
#pragma once

#include "maintenance/host/config.h"
#include "maintenance/host/stop_signal.h"

namespace casbook::daemon {

// Waits until this host has the address to bind, which may come late at boot.
bool await_own_address(const ClusterConfig& cluster, const StopSignal& stop);

// Slows down a daemon that fails again and again. Its unit restarts it without a limit, and each
// start may take one of the book's 32,767 terms. Starts are counted in the file that the
// environment variable CASBOOK_START_COUNT names; without that variable nothing waits.
bool pace_restarts(const StopSignal& stop);
// Called at an orderly stop, so that the next start is immediate.
void forget_restarts();

}  // namespace casbook::daemon
