// The leader's end of the links of one term. It queues the calls of all hosts for the threads that
// run them, holds back the answers that need a confirmation round, and tells a host at once when
// the entries that its callers wait for are committed.
//
// Calls of different hosts may run at the same time. Those of one host run in their order, also
// when its link is replaced, because the new link repeats calls that may still be running.
#pragma once

#include <deque>
#include <map>

#include "node/call_stream.h"

namespace casbook::replicate {

class CallServer {
 public:
  CallServer(NodeContext& node, uint64_t term) : node_(node), term_(term) {}

  void receive(uint64_t from, const CallData& frame);
  // Closes the links of hosts that have fallen silent, which ends their waits for leases.
  void tick();
  void collect(std::vector<Outgoing>& frames);
  int64_t deadline_ns() const;

  bool has_calls() const;
  // Returns the next calls of a host that has none running.
  std::optional<base::CallBatch> take_calls();
  // Takes the answers to what take_calls() has returned, and lets that host's next calls run.
  void finish(base::CallBatch answers);
  // Takes answers to calls that have waited for a lease.
  void answer_late(base::CallBatch answers);

  // Rounds are numbered as the Leadership numbers them.
  void note_round_begun(uint64_t round) { begun_round_ = round; }
  void note_round_proven(uint64_t round);
  bool wants_round() const {
    return !unconfirmed_.empty() && unconfirmed_.back().round > begun_round_;
  }
  // Returns whether a caller waits for a record that is not committed yet.
  bool awaits_commit() const;

 private:
  struct Link {
    uint64_t id = 0;  // unique in this term
    CallData label;
    std::optional<CallStream> stream{};  // none: closed
    bool must_report_closing = false;
    uint64_t answered_lsn = 0, told_lsn = 0;
    // These two outlast the link, and may name the earlier links of its host.
    std::deque<base::CallBatch> queue{};
    uint64_t running_id = 0;

    bool has_calls() const { return running_id == 0 && !queue.empty(); }
  };
  struct Unconfirmed {
    uint64_t link = 0, round = 0;
    base::Bytes frames{};
  };

  Link* find_open(uint64_t id);
  Link* find_or_replace(uint64_t from, const CallData& frame);
  void take_call(Link& link, const base::CallHead& head, std::span<const std::byte> body);
  void enqueue(Link& link, const base::CallHead& head, std::span<const std::byte> body = {}) const;
  void answer(Link& link, const base::CallHead& head, std::span<const std::byte> body = {});
  void close(Link& link);
  uint64_t committed_lsn() const;

  NodeContext& node_;
  const uint64_t term_;
  std::map<uint64_t, Link> links_;  // by node
  uint64_t last_link_id_ = 0;
  uint64_t last_served_node_ = 0;
  std::vector<Outgoing> last_frames_;  // of links that were closed since collect()
  std::deque<Unconfirmed> unconfirmed_;
  uint64_t begun_round_ = 0;
  uint64_t answered_lsn_ = 0;
};

}  // namespace casbook::replicate
