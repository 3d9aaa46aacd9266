// What a node knows, written into the arena's lines for people and metrics.
#pragma once

#include "maintenance/rebuild/hosted_arena.h"

namespace casbook::daemon {

void publish_figures(const replicate::Node& node, raft::Log& log, const HostedArena::Lines& lines);

// Publishes the node's cluster, how current the book is, and whether its leader takes forwarded
// calls.
void publish_currency(const replicate::Node& node, const ClusterConfig& cluster,
                      arena::ForwardingLines& lines);

}  // namespace casbook::daemon
