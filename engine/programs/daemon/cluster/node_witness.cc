#include "daemon/cluster/node_witness.h"

#include "base/error.h"
#include "journal/configuration_file.h"
#include "journal/lost_tail.h"
#include "maintenance/host/formatting.h"

namespace casbook::daemon {

namespace {

bool is_sole_voter(const journal::Storage& storage, uint64_t node) {
  const auto kept = journal::read_configuration(storage);
  const auto members = kept ? raft::decode_configuration(kept->body) : kept.error();
  return members && members->voters() == 1 && members->has_voter(node);
}

}  // namespace

Result<void> NodeWitness::compare(const raft::Log& log) {
  const auto witnessed = Witness(config_).read();
  if (!witnessed) return witnessed.error();
  is_behind_ = witnessed->storage_id == state_.storage_id &&
               (witnessed->reserved_term > state_.reserved_term ||
                witnessed->committed_index > log.last_index());
  if (!is_behind_ || !is_sole_voter(storage_, state_.node)) return {};
  const auto cut = journal::read_witness(storage_, journal::kOwnWitnessName);
  if (cut && cut->cut_term >= witnessed->reserved_term) return {};
  return base::error_of(
      Code::damaged,
      "the journal is older than it has been, and has no other voter from which to catch up. Put "
      "the newer disk back, or follow 'Restore' in runbook.md. If you accept the loss, the backup "
      "can be " +
          config_.journal.directory);
}

Result<void> NodeWitness::begin(transport::DiskRuns& runs) {
  if (auto ended = end_format(config_); !ended) return ended;
  const transport::KnownRun lost{
      .storage_id = state_.storage_id, .starts = runs.starts(), .synced_index = UINT64_MAX};
  if (is_behind_ && !runs.judge(lost))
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
