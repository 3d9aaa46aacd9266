#include "node/replica_state.h"

#include "base/assert.h"
#include "base/clock.h"
#include "base/probe.h"

namespace casbook::replicate {

Task ReplicaState::next_task() {
  CASBOOK_ASSERT(standing_ == Standing::following);
  if (has_entry()) {
    EntryPtr entry = log_.at_hand(applied_ + 1);
    if (!entry) return {};  // it is being read back
    return {.kind = Task::Kind::apply, .entry = std::move(entry)};
  }
  // B1: with its own barrier committed, a leader has all that earlier ones acknowledged.
  const raft::Rules& rules = consensus_.rules();
  if (rules.role() != Role::leader || log_.term_at(consensus_.settled_index()) != rules.term())
    return {};
  standing_ = Standing::promoting, led_term_ = rules.term();
  if (shifted_position_ != log_.position_at(applied_)) clock_shift_ns_.reset();
  return {.kind = Task::Kind::promote, .term = led_term_, .clock_shift_ns = clock_shift_ns_};
}

void ReplicaState::note_lease_clock(const LeaseClock& clock) {
  CASBOOK_ASSERT(clock.clock_ns >= 0);
  shifted_position_ = clock.last;
  clock_shift_ns_ = base::boot_clock_ns() - clock.clock_ns;
}

void ReplicaState::note_applied(uint64_t index) {
  CASBOOK_ASSERT(index == applied_ + 1);
  applied_ = index;
}

void ReplicaState::note_promoted() {
  CASBOOK_ASSERT(standing_ == Standing::promoting);
  standing_ = Standing::leading;
  // If the node was deposed meanwhile, the seal may have preceded the opening, so seal again.
  if (consensus_.rules().role() != Role::leader || consensus_.rules().term() != led_term_)
    step_down();
}

void ReplicaState::follow_from(uint64_t applied) {
  CASBOOK_ASSERT(!is_open());
  if (standing_ == Standing::sealed) standing_ = Standing::following;
  applied_ = applied, published_ = {};
}

void ReplicaState::step_down() {
  book_.tell_leading_until(0);
  if (is_open() && !base::mutated(base::Mutant::seal_skipped)) book_.seal(led_term_);
  if (standing_ != Standing::leading) return;
  standing_ = quarantine_ ? Standing::quarantined : Standing::sealed;
  if (!quarantine_ && !base::mutated(base::Mutant::seal_skipped))
    seal_index_ = find_committed_seal();
  resume_if_synced();
}

// Returns the entry that has the sealed arena's last record, if that entry is committed.
std::optional<uint64_t> ReplicaState::find_committed_seal() const {
  const uint64_t index = log_.index_of(book_.end_lsn() - 1);
  const bool is_committed =
      index <= consensus_.rules().commit_index() && log_.term_at(index) == led_term_;
  return is_committed ? std::optional(index) : std::nullopt;
}

// B4: a follower's arena holds only records that this node has synced.
void ReplicaState::resume_if_synced() {
  if (!seal_index_ || *seal_index_ > consensus_.synced_index()) return;
  CASBOOK_ASSERT(standing_ == Standing::sealed);
  seal_index_.reset();
  book_.resume_following();
  follow_from(log_.applied_index(book_.end_lsn()));
}

void ReplicaState::enter_quarantine(Quarantine quarantine) {
  if (standing_ == Standing::promoting && quarantine.error) standing_ = Standing::following;
  if (quarantine_ || (standing_ != Standing::leading && standing_ != Standing::following)) return;
  quarantine_ = std::move(quarantine);
  if (standing_ == Standing::leading) book_.tell_leading_until(0);
  book_.quarantine(quarantine_->divergence);
  if (standing_ == Standing::following) standing_ = Standing::quarantined;
}

void ReplicaState::leave_quarantine(uint64_t applied) {
  CASBOOK_ASSERT(standing_ == Standing::quarantined);
  quarantine_.reset();
  standing_ = Standing::sealed;
  follow_from(applied);
}

void ReplicaState::publish_committed() {
  const uint64_t index = consensus_.settled_index();
  is_behind_ = needs_rebuild() || (is_behind_ && has_entry());
  if (is_behind_ && std::exchange(published_.committed_index, index) != index)
    book_.tell_committed(log_, index);
}

void ReplicaState::publish_reached(uint64_t quorum_index) {
  resume_if_synced();
  publish_committed();
  if (standing_ == Standing::sealed) return;
  if (standing_ == Standing::quarantined) return log_.used(consensus_.settled_index());
  // A node that was deposed during promotion has applied none of the next leader's entries. Its
  // gate may have opened since, and the task waits for ring space until the term is sealed.
  if (is_open() && consensus_.rules().term() != led_term_) return step_down();
  const uint64_t index = is_open() ? consensus_.rules().commit_index() : applied_;
  const Position durable = log_.position_at(index);
  if (durable > published_.durable) book_.tell_durable(published_.durable = durable);
  const Position quorum =
      is_open() && quorum_index > index ? log_.position_at(quorum_index) : durable;
  if (quorum > published_.quorum) book_.tell_quorum(published_.quorum = quorum);
  log_.used(index);
}

void ReplicaState::publish_leader(const std::optional<Server>& leader) {
  const uint64_t term = consensus_.rules().term();
  if (leader == published_.leader && term == published_.term) return;
  published_.leader = leader, published_.term = term;
  book_.tell_leader(leader, term);
}

}  // namespace casbook::replicate
