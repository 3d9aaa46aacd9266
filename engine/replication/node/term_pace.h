// Limits how fast a node's elections use up the book's terms. It is a token bucket: each change of
// term that the node sees takes a token, and a node without one does not stand for election.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/clock.h"

namespace casbook::replicate {

class TermPace {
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

}  // namespace casbook::replicate
