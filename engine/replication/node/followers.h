// Tracks what each follower has acknowledged in this term since it last started, and computes
// majorities. It also tracks lagging followers (laggards.h), and removed ones that must be told.
#pragma once

#include <map>

#include "node/node_context.h"

namespace casbook::replicate {

class Followers {
 public:
  explicit Followers(NodeContext& node) : node_(node), laggards_(node.options.lag) {}

  // Applies changes of membership and detects restarts. A restarted follower does not count until
  // it acknowledges again, because its disk may have been rolled back.
  void refresh();
  void note_received(uint64_t from, const Received& received);
  void note_applied(uint64_t from, uint64_t index);
  void note_result(uint64_t from, const AppendResult& result);

  uint64_t received_index(uint64_t node) const;
  // Return the greatest index, or round, that a majority of the voters has, this leader included.
  uint64_t majority_in_memory() const;
  uint64_t majority_round(uint64_t own) const;
  std::vector<uint64_t> voters() const;

  // Withholds entries from followers that are out of the stream, and offers them a copy.
  void spare_laggards(std::vector<Outgoing>& messages) const;
  // Offers a copy to followers that wait for compacted entries: they reject nothing, so the Rules
  // never learn of it.
  void offer_copies(std::vector<Outgoing>& messages) const;
  Laggards& laggards() { return laggards_; }
  const Laggards& laggards() const { return laggards_; }

  // Resends the removal entry to removed members for a limited time, which the Rules do not do.
  void notify_removed(uint64_t round);
  std::vector<uint64_t> leaving() const;

 private:
  struct Follower {
    uint64_t boot = 0, received = 0, round = 0;
    uint64_t applied = UINT64_MAX;  // until the follower has reported it
    AppendResult result{};          // the last result that was not a rejection
    int64_t heard_ns = 0;           // when the Rules last received a result
    bool is_voter = false;
  };
  struct Leaving {
    uint64_t match = 0, index = 0;
    int64_t until_ns = 0, next_ns = 0;
  };

  template <class Value>
  uint64_t majority_of(uint64_t own, bool do_all_count, Value value_of) const;
  void note_lag(uint64_t from, const Follower& follower);
  void prove_contact(uint64_t from, Follower& follower);

  NodeContext& node_;
  std::map<uint64_t, Follower> followers_;
  std::map<uint64_t, Leaving> leaving_;
  Laggards laggards_;
};

}  // namespace casbook::replicate
