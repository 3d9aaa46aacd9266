// Whether all nodes have the same book: who sends a digest when, and who is wrong where two differ.
//
//   leader     a digest, a part of the book each time --> all
//   follower   compares it when it has applied that much --> which blocks are equal, what is not
//   leader     counts: what a majority has is right, itself counted
//                the follower is alone with it        --> verdict: it quarantines its book
//                a majority differs in the same way   --> the leader quarantines its own
//                a majority cannot apply the log      --> the same
//                no majority for two seconds          --> the leader checks its book against its
//                                                         journal, and if it is sound, prevails
//                it would prevail over a majority     --> the leader quarantines its own
//
// What differs is looked at again with the next digest, until nobody differs there.
//
// A state machine: one caller at a time, no clock.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <span>

#include "node/digest.h"

namespace casbook::replicate {

// The leader's side, for one term; digest_check.h is a follower's.
class DigestJudge {
 public:
  // `bytes_per_second`: of cells, at most; 0: no digests.
  DigestJudge(uint64_t term, uint64_t bytes_per_second)
      : term_(term), bytes_per_second_(bytes_per_second) {}

  bool may_plan(int64_t now_ns) const { return bytes_per_second_ != 0 && now_ns >= next_ns_; }
  // Nothing: it is not time yet.
  std::optional<DigestPlan> plan(uint64_t index, Position position, uint32_t blocks_max,
                                 int64_t now_ns);
  void made(const Digest& digest);
  struct Judgement {
    std::vector<uint64_t> odd;  // nodes whose book is wrong
    DigestVerdict verdict;      // for these
    // What the majority has is not what this book has.
    bool is_leader_odd = false;
    Divergence divergence;
  };
  // `voters`: the others whose books count; what a stand-by has is judged, and judges nothing.
  Judgement answered(uint64_t from, const DigestAnswer& answer, std::span<const uint64_t> voters,
                     int64_t now_ns);
  // Returns whether a difference has found no majority. It is judged only after note_own_check(),
  // which says that the leader's book has since been compared with its journal and found equal.
  bool awaits_own_check() const { return own_check_ == OwnCheck::awaited; }
  void note_own_check() {
    if (awaits_own_check()) own_check_ = OwnCheck::passed;
  }

 private:
  enum class OwnCheck { none, awaited, passed };
  struct Sent {
    Digest digest;
    std::map<uint64_t, DigestAnswer> answers;  // by node
  };
  static size_t count_of(const Sent& sent, const DigestAnswer& claim, bool as_leader,
                         std::span<const uint64_t> voters);
  // Returns how many voters have been overruled in that block, with this one.
  size_t overrule(const Digest& digest, const DigestAnswer& claim, uint64_t voter);
  void suspect(const Digest& digest, const DigestAnswer& answer, int64_t now_ns);

  const uint64_t term_, bytes_per_second_;
  uint64_t number_ = 0;
  int64_t next_ns_ = 0;
  uint64_t next_unit_ = 0;
  std::optional<uint64_t> suspect_unit_;  // is looked at next
  int64_t suspected_since_ns_ = 0, suspected_last_ns_ = 0;
  bool is_out_of_turn_ = false;
  OwnCheck own_check_ = OwnCheck::none;
  // The voters that were judged without a majority, by the first unit of the block. They answer no
  // later digest, so this is all that remains of their voices.
  std::map<uint64_t, std::set<uint64_t>> overruled_;
  std::deque<Sent> sent_;
  std::set<uint64_t> unfit_;  // nodes that cannot apply what is committed
};

}  // namespace casbook::replicate
