#include "node/follower_state.h"

namespace casbook::replicate {

namespace {

// Acknowledgements of memory are delayed by this much while callers wait only for `durable`.
constexpr int64_t kAnswerDelayNs = 2 * base::kNsPerMs;
constexpr uint64_t kReportsInSoftLimit = 64;

}  // namespace

void FollowerState::receive(Message&& message) {
  if (const auto* const append = std::get_if<AppendEntries>(&message)) {
    acknowledge(*append);
    report_applied();
    note_commit(0);
    note_if_current();
    if (!awaited_commit_) awaited_commit_.emplace(append->commit, node_.now_ns);
  } else if (const auto* const question = std::get_if<Received>(&message)) {
    round_ = std::max(round_, question->round);
    send_received();
  } else if (const auto* const wanted = std::get_if<DiskWanted>(&message)) {
    node_.consensus.write_delay().ask_up_to(wanted->index);
    if (wanted->is_alone) node_.consensus.write_delay().disk_alone_up_to(wanted->index);
  } else if (const auto* const clock = std::get_if<LeaseClock>(&message)) {
    node_.standing.note_lease_clock(*clock);
  } else if (const auto* const offer = std::get_if<Offer>(&message)) {
    offer_ = *offer;
  } else if (auto* const digest = std::get_if<Digest>(&message)) {
    take_digest(std::move(*digest));
  } else if (const auto* const verdict = std::get_if<DigestVerdict>(&message)) {
    if (const auto divergence = check_.find_divergence(verdict->number))
      node_.standing.enter_quarantine(
          {.divergence = divergence, .is_of_majority = verdict->is_of_majority});
  }
}

// Acknowledges that entries are in memory. The Rules acknowledge them again once they are synced.
void FollowerState::acknowledge(const AppendEntries& append) {
  round_ = std::max(round_, append.round);
  if (goal_ <= matched_ && node_.log.term_at(goal_) != term_) goal_ = append.commit;
  // The Rules may have accepted only a prefix of the entries.
  uint64_t matched = append.prev_index + append.entries.size();
  while (matched > append.prev_index &&
         node_.log.term_at(matched) != append.entries[matched - append.prev_index - 1]->term)
    --matched;
  if (matched <= matched_) return;
  matched_ = std::min(matched, node_.log.last_index());
  if (node_.consensus.write_delay().is_for_disk_alone(matched_))
    answer_due_ns_ = std::min(answer_due_ns_, node_.now_ns + kAnswerDelayNs);
  else
    send_received();
}

void FollowerState::send_received() {
  answer_due_ns_ = INT64_MAX;
  node_.send({leader_, Received{term_, matched_, round_}});
}

void FollowerState::report_applied() {
  const uint64_t applied = node_.standing.applied_index();
  const uint64_t bytes = node_.log.bytes_behind(std::min(applied, reported_applied_)) -
                         node_.log.bytes_behind(std::max(applied, reported_applied_));
  if (bytes < node_.options.lag.soft_bytes / kReportsInSoftLimit) return;
  reported_applied_ = applied;
  node_.send({leader_, Applied{term_, applied}});
}

void FollowerState::note_commit(uint64_t index) {
  announced_commit_ = std::max(announced_commit_, index);
  node_.consensus.note_announced_commit(std::min(announced_commit_, matched_));
}

void FollowerState::note_if_current() {
  if (!awaited_commit_ || node_.standing.get() != Standing::following ||
      node_.standing.applied_index() < awaited_commit_->first)
    return;
  current_ns_ = awaited_commit_->second;
  awaited_commit_.reset();
}

void FollowerState::tick() {
  note_if_current();
  if (node_.consensus.synced_index() >= matched_) answer_due_ns_ = INT64_MAX;
  if (node_.now_ns >= answer_due_ns_) send_received();
}

bool FollowerState::has_caught_up() const {
  return node_.consensus.synced_index() >= goal_ && node_.log.term_at(goal_) == term_;
}

uint64_t FollowerState::missing_base() const {
  const bool has_it = node_.log.base_index() >= offer_.base_index ||
                      node_.log.term_at(offer_.base_index) == offer_.base_term;
  return has_it ? 0 : offer_.base_index;
}

void FollowerState::take_digest(Digest&& digest) {
  if (node_.standing.get() == Standing::following) return check_.add(std::move(digest));
  // Report an entry that this book could not apply, because the fault may be the leader's.
  const auto& quarantine = node_.standing.quarantine();
  if (quarantine && quarantine->error && quarantine->error->code == Code::damaged)
    node_.send({leader_, DigestAnswer{.term = term_,
                                      .number = digest.number,
                                      .differing = DigestAnswer::kUnfit,
                                      .sums = {.plain = node_.standing.applied_index() + 1}}});
}

Task FollowerState::next_comparison() {
  return {.kind = Task::Kind::compare, .digest = check_.take_due(node_.standing.applied_index())};
}

void FollowerState::send_comparison(const Comparison& comparison) {
  if (comparison.answer.term != term_) return;
  check_.note(comparison);
  node_.send({leader_, comparison.answer});
}

}  // namespace casbook::replicate
