// Relays the calls of this host's processes to the leader, which may be this node, and brings the
// answers back. It repeats no call. When the link ends, its callers lose their connections and send
// again by themselves (core/api/forward/README.md).
#pragma once

#include <map>

#include "node/call_stream.h"

namespace casbook::replicate {

// What the daemon has to do with the connection of one caller.
struct CallerOutput {
  base::Bytes frames;
  bool must_close = false;
};
using CallerMails = std::map<uint32_t, CallerOutput>;

class CallRelay {
 public:
  // Of the unanswered calls of all callers together.
  static constexpr uint32_t kCostMax = 32 * base::kCallerCostMax;

  explicit CallRelay(NodeContext& node) : node_(node) {}

  // Ends the link if it goes to another leader or term. `leader` is 0 if none is known.
  void aim_at(uint64_t leader, uint64_t term);
  // Takes the complete frames from the front of `frames`. Precondition: `caller` is not 0.
  void submit(uint32_t caller, base::Bytes& frames);
  // Cancels the waits of a caller whose connection has ended.
  void forget(uint32_t caller);
  CallerMails take_mail() { return std::exchange(output_, {}); }

  void receive(uint64_t from, const CallData& frame);
  void collect(std::vector<Outgoing>& frames);
  int64_t deadline_ns() const;
  bool awaits_answers() const { return cost_ != 0; }
  // Returns whether a caller may be waiting for this host's book to apply more.
  bool awaits_entries() const { return cost_ != 0 || node_.book.end_lsn() <= answered_lsn_; }

 private:
  void relay(uint32_t caller, base::CallHead head, std::span<const std::byte> body);
  void take_answer(const base::CallHead& head, std::span<const std::byte> body);
  void end_link();

  NodeContext& node_;
  uint64_t leader_ = 0, term_ = 0;
  uint64_t link_ = 0;  // counts the links of this run of the daemon
  std::optional<CallStream> stream_;
  std::map<uint32_t, uint32_t> costs_;  // of unanswered calls, by caller
  uint32_t cost_ = 0;                   // also of callers that are gone
  uint64_t answered_lsn_ = 0;
  int64_t probe_ns_ = 0;
  CallerMails output_;
};

}  // namespace casbook::replicate
