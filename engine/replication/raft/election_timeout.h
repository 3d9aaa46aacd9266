// Chooses the timeout for an election or a hand-over that is under way.
//
// The candidate syncs its vote, then each voter does, and then they sync the first entry. So the
// timeout follows the time that this node's last vote took. Other nodes may have slower disks, so
// it also doubles with each term that commits nothing. Once a term has committed an entry, the
// configured timeout applies again, and a dead leader is noticed as soon as with fast disks.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/assert.h"

namespace casbook::raft {

class ElectionTimeout {
 public:
  explicit ElectionTimeout(uint32_t configured_ms = 0) : configured_ms_(configured_ms) {}

  void note_vote_synced(uint64_t term, int64_t duration_ms) {
    CASBOOK_ASSERT(term >= term_ && duration_ms >= 0);
    if (term != term_) fruitless_terms_ = std::min(fruitless_terms_ + 1, kDoublingsMax + 1);
    term_ = term;
    vote_ms_ = duration_ms;
  }
  void note_commit_in_term() { fruitless_terms_ = 0; }
  bool is_electing() const { return fruitless_terms_ != 0; }

  uint32_t choose_ms(bool is_transferring) const {
    if (!is_electing() && !is_transferring) return configured_ms_;
    const int64_t doubled_ms = int64_t{configured_ms_} << std::max(fruitless_terms_ - 1, 0);
    const int64_t wanted_ms = std::max(std::min(doubled_ms, kDoubledMsMax),
                                       std::min(kVotesInTimeout * vote_ms_, kMeasuredMsMax));
    return std::max(configured_ms_, static_cast<uint32_t>(wanted_ms));
  }

 private:
  static constexpr int64_t kVotesInTimeout = 4;
  static constexpr int kDoublingsMax = 10;
  // These bound the wait that remains when the network or the disk has recovered.
  static constexpr int64_t kDoubledMsMax = 2000;
  static constexpr int64_t kMeasuredMsMax = 10'000;

  uint32_t configured_ms_;
  uint64_t term_ = 0;
  int fruitless_terms_ = 0;  // including the present one
  int64_t vote_ms_ = 0;
};

}  // namespace casbook::raft
