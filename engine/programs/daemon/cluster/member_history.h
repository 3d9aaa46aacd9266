// Answers what the member commands need to know about the hosts' histories. Both functions block.
#pragma once

#include "daemon/cluster/cluster_history.h"
#include "daemon/runtime/control_socket.h"

namespace casbook::daemon {

// Fails with bad_argument if the member `leaving` has, or may have, the last copy of a record.
// `members` are asked in their order, and only until the answer is known.
Result<void> expect_other_copies(const ClusterHistory& history, uint64_t leaving,
                                 const std::vector<raft::Server>& members,
                                 const ControlCommands::MustStop& must_stop);

// Returns {"answers": false, "error": "..."}, or
// {"answers": true, "records": 900, "missing": 200}.
Json describe_history_of(const ClusterHistory& history, const raft::Server& host,
                         const ControlCommands::MustStop& must_stop);

}  // namespace casbook::daemon
