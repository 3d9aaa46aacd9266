#include "daemon/cluster/node_witness.h"

#include "base/error.h"
#include "maintenance/host/formatting.h"

namespace casbook::daemon {

Result<void> NodeWitness::begin(transport::DiskRuns& runs, const raft::Log& log) {
  if (auto ended = end_format(config_); !ended) return ended;
  const auto witnessed = Witness(config_).read();
  if (!witnessed) return witnessed.error();
  const bool is_behind = witnessed->storage_id == state_.storage_id &&
                         (witnessed->reserved_term > state_.reserved_term ||
                          witnessed->committed_index > log.last_index());
  const transport::KnownRun lost{
      .storage_id = state_.storage_id, .starts = runs.starts(), .synced_index = UINT64_MAX};
  if (is_behind && !runs.judge(lost))
    return base::error_of(Code::io_error, "cannot note in " + config_.journal.directory +
                                              " that the journal is older than it has been");
  update(runs, true);
  return {};
}

void NodeWitness::update(const transport::DiskRuns& runs, bool is_urgent) {
  if (runs.is_older()) return;  // The witness keeps its evidence until the node has caught up.
  const journal::Witnessed witnessed{.has_served = true,
                                     .journal_id = state_.journal_id,
                                     .reserved_term = state_.reserved_term,
                                     .storage_id = state_.storage_id,
                                     .committed_index = runs.committed_index()};
  if (is_urgent)
    writer_.write(witnessed);
  else
    writer_.write_if_due(witnessed);
}

}  // namespace casbook::daemon
