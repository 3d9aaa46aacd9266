// Repairs a node's journal whose damage keeps the node from running (node/PROTOCOL.md, section 24).
//
// The node takes no part in Raft meanwhile, so it votes on nothing that it may have lost. It does
// give its intact entries to other hosts, which may be waiting in the same way.
#pragma once

#include "journal/storage.h"
#include "maintenance/host/config.h"
#include "maintenance/host/stop_signal.h"
#include "transport/keys.h"

namespace casbook::daemon {

// Waits for the other hosts as long as it takes. Returns `cause`, with which the node has failed,
// if the journal shows no damage that they could repair.
Result<Left> repair_journal(const Config& config, journal::Storage& storage,
                            const transport::ClusterKeys& keys, const StopSignal& stop,
                            const Error& cause);

}  // namespace casbook::daemon
