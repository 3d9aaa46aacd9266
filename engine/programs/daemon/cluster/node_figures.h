// What a node knows, written into the arena's lines for people and metrics.
#pragma once

#include "daemon/cluster/hosted_arena.h"

namespace casbook::daemon {

void publish_figures(const replicate::Node& node, raft::Log& log, const HostedArena::Lines& lines);

}  // namespace casbook::daemon
