// Going on when a majority of a group's disks is lost for good: `casbook cluster recover`.
#pragma once

#include "maintenance/host/config.h"

namespace casbook::daemon {

// The end of a member's log. As with votes, the later term has more, then the higher index.
struct MemberLog {
  raft::Server server;
  uint64_t term = 0, index = 0;
  std::optional<Error> error{};  // why it did not tell
  bool is_gone = false;          // no process listens at its address
};

struct Survey {
  std::vector<MemberLog> members;
  Position last;             // of the last record on this disk: what came later is lost
  int64_t last_time_ms = 0;  // 0: not known
  std::string objection;     // why this disk must not go on alone; empty: it may
};

// Reads this host's journal, and asks the daemons of the other members for theirs. Changes nothing.
// Blocks for some seconds per host that is gone. Errors: foreign_journal; those of the journal.
Result<Survey> survey_group(const Config& config);
// Founds the group anew on this disk, with this host as its only voter. Errors: as survey_group();
// already_served; bad_argument, with the survey's objection.
Result<Survey> recover_group(const Config& config);

}  // namespace casbook::daemon
