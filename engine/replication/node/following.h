// One leader, followed in one term: what was received and acknowledged, its offer of a copy, its
// digests. Made by the first AppendEntries that the Rules take from it, gone with another leader,
// another term, or its silence.
#pragma once

#include "node/digest_check.h"
#include "node/node_parts.h"

namespace casbook::replicate {

class Following {
 public:
  Following(NodeParts& node, uint64_t leader)
      : node_(node), leader_(leader), term_(node.rules().term()) {}

  bool is_of(uint64_t leader, uint64_t term) const { return leader == leader_ && term == term_; }
  uint64_t leader() const { return leader_; }
  // Takes a message of that leader and term; an AppendEntries once the Rules have accepted it.
  void receive(Message&& message);
  // Acknowledges memory where the disk takes too long, and drops that where the disk has answered.
  void tick();
  int64_t deadline_ns() const { return answer_due_ns_; }

  // Takes the commit index of a forwarded call's answer.
  void note_commit(uint64_t index);
  // Returns when the book last had all that this leader had committed; 0: it never had.
  int64_t current_ns() const { return current_ns_; }

  // Returns whether the disk has all that this leader had committed, an entry of its term included.
  bool has_caught_up() const;
  // Returns the base of the leader's log while this log lacks it; else 0.
  uint64_t missing_base() const;

  bool is_comparison_due() const { return check_.is_due(node_.standing.applied_index()); }
  Task next_comparison();
  void send_comparison(const Comparison& comparison);
  // Keeps a late verdict about the former book from quarantining its replacement.
  void forget_digests() { check_ = {}; }

 private:
  void acknowledge(const AppendEntries& append);
  void send_received();
  void report_applied();
  void note_if_current();
  void take_digest(Digest&& digest);

  NodeParts& node_;
  const uint64_t leader_, term_;
  uint64_t round_ = 0, matched_ = 0;
  uint64_t goal_ = 0;  // of catching up: a commit index of the leader
  uint64_t reported_applied_ = 0;
  uint64_t announced_commit_ = 0;
  // A commit index of the leader that the book has yet to apply, and when it was heard.
  std::optional<std::pair<uint64_t, int64_t>> awaited_commit_;
  int64_t current_ns_ = 0;
  int64_t answer_due_ns_ = INT64_MAX;
  Offer offer_;
  DigestCheck check_;
};

}  // namespace casbook::replicate
