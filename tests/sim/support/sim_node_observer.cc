// Reports to SimTruth what a simulated node has committed and published after each event.
#include <algorithm>

#include "log/durable.h"
#include "sim/support/sim_node.h"

namespace casbook::test {

using raft::Role;
using replicate::Standing;

void SimNode::observe() {
  const uint64_t term = node_->rules().term();
  if (term != term_seen_ || node_->rules().role() != role_seen_) {
    term_seen_ = term, role_seen_ = node_->rules().role();
    events_.note(who(),
                 role_seen_ == Role::leader      ? "leads in term"
                 : role_seen_ == Role::candidate ? "stands in term"
                                                 : "follows in term",
                 term);
    truth_.on_role(options_.id, term, role_seen_);
  }
  if (node_->standing() != standing_seen_) {
    standing_seen_ = node_->standing();
    events_.note(who(), "book stands", static_cast<uint64_t>(standing_seen_));
  }
  if (standing_seen_ == Standing::sealed && book_.is_open() &&
      (book_.store().control().gate.load_acquire() & 1) != 0)
    truth_.fail("node " + std::to_string(options_.id) + " is deposed, and its gate is open");
  const uint64_t commit = node_->rules().commit_index();
  if (commit < commit_reached_)
    truth_.fail("the commit index of node " + std::to_string(options_.id) + " falls from " +
                std::to_string(commit_reached_) + " to " + std::to_string(commit));
  commit_reached_ = commit;
  observe_quarantine();
  if (observe_committed(commit)) observe_told();
}

// What it told before it failed, it told. Of what consensus did in the event that failed, the log
// may not have been changed yet.
void SimNode::observe_failed() {
  if (!book_.is_open()) return;
  const Position durable = log::durable_position(book_.store());
  const uint64_t index = log_->index_of(durable.lsn());
  if (durable == durable_seen_ || log_->term_at(index) != durable.term()) return;
  if (observe_committed(std::min(index, node_->rules().commit_index()))) observe_told();
}

void SimNode::observe_quarantine() {
  if (!node_->book().quarantine() || may_be_quarantined) return;
  truth_.fail("node " + std::to_string(options_.id) + " quarantined its book: " + quarantine());
}

std::string SimNode::quarantine() const {
  if (!node_ || !node_->book().quarantine()) return {};
  const replicate::Quarantine& quarantine = *node_->book().quarantine();
  if (quarantine.error) return quarantine.error->message();
  return quarantine.divergence ? quarantine.divergence->where(book_.store()) : "by hand";
}

// False: the disk does not let its entries be read just now.
bool SimNode::observe_committed(uint64_t commit) {
  is_blind_ = false;
  // Progress: each round takes one.
  while (commit_seen_ < commit) {
    const raft::EntryPtr entry = log_->entry(commit_seen_ + 1);
    is_blind_ = !entry;
    if (!entry && storage_.has_power() && !storage_.fault_has_struck())
      truth_.fail("node " + std::to_string(options_.id) + " has not the entry " +
                  std::to_string(commit_seen_ + 1) + " that it calls committed");
    if (!entry) return false;
    ++commit_seen_;
    truth_.on_committed(options_.id, *entry);
  }
  return true;
}

void SimNode::observe_told() {
  if (!book_.is_open()) return;
  truth_.know_tables(book_.store());
  const Position durable = log::durable_position(book_.store());
  if (durable != durable_seen_) truth_.told_durable(durable_seen_ = durable);
}

}  // namespace casbook::test
