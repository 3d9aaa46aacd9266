// The rules beyond Raft's by which a node delays an election or hands over the lead.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/clock.h"
#include "node/node_context.h"

namespace casbook::replicate {

// Limits how fast a node's elections use up the book's terms. It is a token bucket: each change of
// term that the node sees takes a token, and a node without one does not stand for election.
class ElectionRateLimiter {
 public:
  static constexpr int64_t kBurst = 200;
  static constexpr int64_t kRefillNs = 60'000 * base::kNsPerMs;

  // A jump over several terms counts once, because a node that was away did not cause it.
  void note(uint64_t term, int64_t now_ns) {
    if (term == term_) return;
    if (term_ != 0)
      full_at_ns_ =
          std::min(std::max(full_at_ns_, now_ns) + kRefillNs, now_ns + kBurst * kRefillNs);
    term_ = term;
    changed_ns_ = now_ns;
  }
  bool allows_election(int64_t now_ns) const {
    return full_at_ns_ - now_ns <= (kBurst - 1) * kRefillNs;
  }
  int64_t changed_ns() const { return changed_ns_; }

 private:
  uint64_t term_ = 0;
  int64_t changed_ns_ = 0;
  int64_t full_at_ns_ = 0;
};

// Notices a disk that has entries to sync and has synced none for a long time.
class DiskWatch {
 public:
  static constexpr int64_t kStallNs = 5000 * base::kNsPerMs;

  void note(uint64_t synced_index, uint64_t last_index, int64_t now_ns) {
    const bool is_waiting = synced_index < last_index;
    if (!is_waiting || !was_waiting_ || synced_index != synced_index_) since_ns_ = now_ns;
    was_waiting_ = is_waiting;
    synced_index_ = synced_index;
    is_stalled_ = now_ns - since_ns_ >= kStallNs;
  }
  bool is_stalled() const { return is_stalled_; }

 private:
  uint64_t synced_index_ = 0;
  int64_t since_ns_ = 0;
  bool was_waiting_ = false;
  bool is_stalled_ = false;
};

// Brings the lead back to the preferred node. Only that node knows whether it is healthy, so it
// asks for the lead, and the leader hands it over if its own configuration prefers the same node
// and that node reaches every member that the leader reaches.
class PreferredLeader {
 public:
  explicit PreferredLeader(NodeContext& node) : node_(node) {}

  // Asks `leader` once this node has been able to lead, and current, for the whole settling time.
  void tick_as_follower(uint64_t leader, bool is_fit);
  // Returns the transfer that the message calls for, if it is such a request.
  std::optional<MemberRequest> judge_request(uint64_t from, const Message& message);

 private:
  int64_t settling_ns() const;
  uint64_t find_unreached() const;

  NodeContext& node_;
  std::pair<uint64_t, uint64_t> followed_{};  // leader and term, since fit_since_ns_
  int64_t fit_since_ns_ = 0, next_request_ns_ = 0;
  // Each failed transfer pauses payments, so the next one waits twice as long.
  int64_t transfer_pause_ns_ = 0, next_transfer_ns_ = 0;
};

}  // namespace casbook::replicate
