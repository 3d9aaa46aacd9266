// A follower's state for one leader and term: its acknowledgements, the leader's offer of a copy,
// and digests. It lasts from the first accepted AppendEntries until that leader or term is gone.
#pragma once

#include "node/digest_check.h"
#include "node/node_context.h"

namespace casbook::replicate {

class FollowerState {
 public:
  FollowerState(NodeContext& node, uint64_t leader)
      : node_(node), leader_(leader), term_(node.rules().term()) {}

  bool is_of(uint64_t leader, uint64_t term) const { return leader == leader_ && term == term_; }
  uint64_t leader() const { return leader_; }
  // Handles a message from the leader. The Rules must have accepted an AppendEntries first.
  void receive(Message&& message);
  // Sends a delayed acknowledgement of memory when it is due, unless the entries are synced.
  void tick();
  int64_t deadline_ns() const { return answer_due_ns_; }

  // Notes the commit index that came with the answer to a forwarded call.
  void note_commit(uint64_t index);
  // Returns when the book last had all that this leader had committed, or 0 if it never had.
  int64_t current_ns() const { return current_ns_; }

  // Returns whether the disk has all that this leader had committed, an entry of its term included.
  bool has_caught_up() const;
  // Returns the base index of the leader's log if this log lacks that entry, and otherwise 0.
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

  NodeContext& node_;
  const uint64_t leader_, term_;
  uint64_t round_ = 0, matched_ = 0;
  uint64_t goal_ = 0;  // the leader's commit index that this node must reach to be caught up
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
