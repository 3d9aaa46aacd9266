// Decides what a member of a cluster does with an unreadable entry at the end of its log.
//
// Its own disk cannot tell a torn write from damage to an entry that it has acknowledged, so the
// other hosts decide (node/PROTOCOL.md, section 24). Until then the entry stays on the disk, and
// every start finds it again.
#pragma once

#include "daemon/cluster/peer_repair.h"

namespace casbook::daemon {

struct TornTail {
  journal::JournalEnd after;  // the last sound entry
  uint64_t term = 0;          // 0 if the entry's header is damaged
  journal::OwnLog own;        // with the tail
  bool has_bad_block = false;
};

// What to do with a tail that cannot be mended.
struct TailVerdict {
  enum class Action {
    cut,        // the entry was never committed, or no other voter has it
    overwrite,  // if it was committed, it is `entry`
    replace,    // a host may have it, and offers a copy that may be installed
    wait,
  };
  Action action = Action::wait;
  raft::LogEntry entry{};
};

// Blocks while it asks the other hosts.
TailVerdict judge_torn_tail(const RepairPeers& peers, const journal::Storage& storage,
                            const TornTail& tail);

}  // namespace casbook::daemon
