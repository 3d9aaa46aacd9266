// Fetches a copy of another node's journal into this one's directory, beside the journal that is
// there. Installing it is somebody else's (journal/installation.h).
#pragma once

#include "daemon/cluster/catch_up_channel.h"
#include "journal/copy_target.h"

namespace casbook::daemon {

struct CatchUpQuestion {
  std::string address{};  // of the node that is asked
  transport::StreamName name{};
  CatchUpRequest request{};
  ChannelOptions channel{};
};

// Blocking; ends early when the channel's must_stop says so. Errors: those of the channel and of
// the target; foreign_journal: the server knows this node with another disk; backpressure: it is
// busy; damaged: it has no copy to give, or of another book. After an error nothing is there of it.
// `has_runs` is set to whether the server has ID runs, and is left alone if it has not said so.
Result<std::unique_ptr<journal::CopyTarget>> fetch_copy(journal::Storage& storage,
                                                        const transport::ClusterKeys& keys,
                                                        const CatchUpQuestion& question,
                                                        const journal::CopyTargetOptions& target,
                                                        bool* has_runs = nullptr);
// Returns how a copy would begin, which says where that node's log ends, and hangs up.
Result<journal::CopyBegin> peek_at_copy(const transport::ClusterKeys& keys,
                                        const CatchUpQuestion& question);

}  // namespace casbook::daemon
