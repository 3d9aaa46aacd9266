// Asks the other hosts of a cluster, one after the other, for what replaces damaged data.
// Everything here blocks. An error says what each host answered.
#pragma once

#include <functional>
#include <vector>

#include "daemon/cluster/catch_up.h"
#include "journal/entry_mending.h"

namespace casbook::daemon {

// What a repair can ask of one other host.
struct RepairPeer {
  uint64_t id = 0;
  std::function<Result<void>(const RepairRequest&, const history::MessageSink&)> fetch;
  std::function<Result<journal::CopyBegin>()> peek_at_copy;
  // Returns false if the installation rule refuses the copy that has arrived.
  std::function<Result<bool>(const journal::OwnLog&)> fetch_and_install_copy;
};

struct RepairPeers {
  std::vector<RepairPeer> hosts;
  std::function<bool()> must_stop;
};

// Both reach the other hosts through their catch-up servers. `catch_up` must outlive the result.
RepairPeers address_repair_peers(CatchUp& catch_up, const std::function<bool()>& must_stop);
RepairPeer address_repair_peer(CatchUp& catch_up, const CatchUpQuestion& question);

// Repairs the entry that follows `after`.
Result<void> repair_entry_from_peers(const RepairPeers& peers, journal::Storage& storage,
                                     uint64_t journal_id, const journal::JournalEnd& after);

// Replaces the whole journal by a copy, if the installation rule proves that `own` loses nothing.
// Precondition: the node is closed.
Result<void> replace_journal(const RepairPeers& peers, const journal::OwnLog& own);

}  // namespace casbook::daemon
