// Asks the other hosts of a cluster, one after the other, for what replaces damaged data.
// Everything here blocks. An error says what each host answered.
#pragma once

#include "daemon/cluster/catch_up.h"
#include "daemon/serving/scrub_pass.h"

namespace casbook::daemon {

// `catch_up` must outlive the result.
PeerRepairs offer_peer_repairs(CatchUp& catch_up);

// Replaces the whole journal by a copy, if the installation rule proves that `own` loses nothing.
// Precondition: the node is closed.
Result<void> replace_journal(CatchUp& catch_up, const journal::OwnLog& own,
                             const std::function<bool()>& must_stop);

}  // namespace casbook::daemon
