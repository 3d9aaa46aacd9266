// Implements `casbook cluster recover`, for the permanent loss of a majority of a cluster's disks.
#pragma once

#include "maintenance/host/config.h"

namespace casbook::daemon {

// The end of a member's log. As in an election, logs are compared by term and then by index.
struct MemberLog {
  raft::Server server;
  uint64_t term = 0, index = 0;
  std::optional<Error> error{};  // why the member did not report its log
  bool is_gone = false;          // no process listens at its address
};

struct RecoverySurvey {
  std::vector<MemberLog> members;
  Position last;             // of the last record on this disk; later records are lost
  int64_t last_time_ms = 0;  // 0 if unknown
  std::string objection;     // why recovery from this disk is refused, or empty
};

// Reads this host's journal and asks the other members about theirs, without changing anything.
// Blocks for a few seconds per missing host. Errors: foreign_journal, and journal errors.
Result<RecoverySurvey> survey_cluster(const Config& config);
// Founds the cluster again on this disk, with this host as its only voter. Fails like
// survey_cluster(), with already_served, or with bad_argument if the survey has an objection.
Result<RecoverySurvey> recover_cluster(const Config& config);

}  // namespace casbook::daemon
