#include "node/history_check.h"

namespace casbook::replicate {

namespace {

constexpr int64_t kNoticeEveryNs = 100 * base::kNsPerMs, kNoticeKeptNs = 20 * kNoticeEveryNs;

// Returns whether two entries with the same index come from different leaders of the same term.
bool are_twins(const EntryMark& a, const EntryMark& b) {
  return a.term == b.term && a.chain != 0 && b.chain != 0 && a.chain != b.chain;
}

}  // namespace

EntryMark HistoryCheck::mark_at(uint64_t index) const {
  return {index, node_.log.term_at(index), node_.log.chain_at(index)};
}

bool HistoryCheck::admit(uint64_t from, const AppendEntries& append) {
  const Leader leader = leader_of(from, append.term);
  if (append.term < node_.rules().term() || leader == trusted_) return true;
  if (leader == refused_) return false;
  if (asked_ != leader) first_asked_ns_ = node_.now_ns;
  asked_ = leader, held_ = append, last_asked_ns_ = node_.now_ns;
  const uint64_t committed = std::max(
      {node_.runs.committed_index(), node_.rules().commit_index(), node_.standing.applied_index()});
  node_.send({from, HistoryQuestion{.term = append.term,
                                    .committed_index = committed,
                                    .committed = node_.log.position_at(committed),
                                    .last = mark_at(node_.log.last_index())}});
  return false;
}

void HistoryCheck::answer(uint64_t from, const HistoryQuestion& question) const {
  const raft::Log& log = node_.log;
  const uint64_t shared = std::min(question.last.index, log.last_index_upto(question.last.term));
  // For compacted entries, ask the book, which still knows where their terms ended.
  const bool is_undone = question.committed_index < log.base_index() &&
                         question.committed.value != 0 && node_.standing.is_open() &&
                         node_.book.is_undone(question.committed);
  node_.send({from, HistoryAnswer{.term = question.term,
                                  .last_index = log.last_index(),
                                  .committed = mark_at(question.committed_index),
                                  .shared = mark_at(shared),
                                  .is_undone = is_undone}});
}

bool HistoryCheck::is_fork(const HistoryAnswer& answer) const {
  const EntryMark committed = mark_at(answer.committed.index);
  const bool lacks_committed = answer.is_undone || committed.index > answer.last_index ||
                               (committed.term != 0 && answer.committed.term != 0 &&
                                committed.term != answer.committed.term);
  const uint64_t last = node_.log.last_index();
  const bool lacks_own_term = last > answer.last_index && node_.log.term_at(last) == answer.term;
  return lacks_committed || lacks_own_term || are_twins(committed, answer.committed) ||
         are_twins(mark_at(answer.shared.index), answer.shared);
}

std::optional<AppendEntries> HistoryCheck::judge(uint64_t from, const HistoryAnswer& answer) {
  if (leader_of(from, answer.term) != asked_) return std::nullopt;
  const Leader leader = std::exchange(asked_, {});
  if (!is_fork(answer)) {
    trusted_ = leader, own_ = {};
    return std::exchange(held_, {});
  }
  refused_ = leader;
  const bool is_shared = answer.shared.term != 0 && answer.shared == mark_at(answer.shared.index);
  own_ = {.refused_leader = from,
          .shared = is_shared ? node_.log.position_at(answer.shared.index) : Position{},
          .last = node_.log.position_at(node_.log.last_index())};
  return std::nullopt;
}

uint64_t HistoryCheck::unresponsive_leader() const {
  const int64_t timeout_ns = node_.election_timeout_ns();
  const bool is_overdue = last_asked_ns_ - first_asked_ns_ >= timeout_ns;
  return is_overdue && node_.now_ns - last_asked_ns_ < timeout_ns ? asked_.id : 0;
}

void HistoryCheck::tick() {
  own_.is_older = node_.runs.is_older();
  if (!own_.is_trouble() || node_.now_ns < next_notice_ns_) return;
  next_notice_ns_ = node_.now_ns + kNoticeEveryNs;
  note(node_.options.self.id, own_);
  node_.transport->put_to_all(own_);
  node_.transport->flush(node_.now_ns);
}

std::map<uint64_t, DiskNotice> HistoryCheck::notices() const {
  std::map<uint64_t, DiskNotice> all;
  for (const auto& [node, heard] : heard_)
    if (node_.now_ns - heard.second < kNoticeKeptNs) all[node] = heard.first;
  return all;
}

}  // namespace casbook::replicate
