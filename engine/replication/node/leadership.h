// A leader's state for one term. It batches the book's records into entries, counts
// acknowledgements, confirms its leadership in rounds, and evaluates digests. It exists only from
// the election until the node steps down, so nothing from one term is counted in another.
#pragma once

#include "journal/sync_pacer.h"
#include "node/call_server.h"
#include "node/digest_judge.h"
#include "node/followers.h"

namespace casbook::replicate {

class Leadership {
 public:
  explicit Leadership(NodeContext& node)
      : node_(node),
        term_(node.rules().term()),
        followers_(node),
        calls_(node, term_),
        judge_(term_, node.options.digest_bytes_per_second) {}

  uint64_t term() const { return term_; }
  Followers& followers() { return followers_; }
  const Followers& followers() const { return followers_; }
  CallServer& calls() { return calls_; }
  const CallServer& calls() const { return calls_; }
  // Returns when a majority last confirmed this leader, or 0 if none has yet.
  int64_t current_ns() const { return proven_.sent_ns; }

  // Handles a message of this term. The Rules must have processed a Raft message first.
  void receive(uint64_t from, const Message& message);
  void tick();
  int64_t deadline_ns() const;
  // Submits the next entry of records. Returns false if there is none, or if it has to wait.
  Result<bool> collect();
  // Adds the round number to outgoing Raft messages, and withholds entries from laggards.
  void complete(std::vector<Outgoing>& messages) const;
  // Returns the last entry that a majority has in memory.
  uint64_t quorum_index() const;
  // Lets sessions pay as long as the last proven round allows.
  void publish_lead();
  // Stops payments for the rest of this term.
  void stop_payments();
  // Claims the term's SEAL while this node still leads, so that the SEAL is replicated.
  void seal();
  bool is_sealed() const { return is_sealed_; }
  // Transfers leadership to the most up-to-date voter, skipping the one that was tried last.
  void hand_over();
  // Executes a step for Membership, and reports the result to it.
  void carry_out(const MembershipStep& step);

  bool is_digest_due() const;
  Task plan_digest();
  void send_digest(const Digest& digest);
  bool awaits_own_check() const { return judge_.awaits_own_check(); }
  void note_own_check() { judge_.note_own_check(); }

 private:
  struct Round {
    uint64_t number = 0, asked = 0;
    int64_t sent_ns = 0;
  };

  bool is_alone() const { return node_.rules().configuration().voters() == 1; }
  std::optional<int64_t> find_end_of_pause() const;
  bool is_paced(uint64_t records) const;
  bool may_take_entry() const;
  Waits find_waits() const;
  void request_sync(uint64_t index, Waits waits);
  void request_sync_of_sent_entries();
  uint64_t count_questions() const;
  bool is_round_wanted() const { return count_questions() > sent_.asked || calls_.wants_round(); }
  void begin_round();
  void note_rounds();
  void send_lease_clock();
  void judge(uint64_t from, const DigestAnswer& answer);

  NodeContext& node_;
  const uint64_t term_;
  Followers followers_;
  CallServer calls_;
  DigestJudge judge_;
  journal::SyncPacer pacer_;     // Each entry takes a sync on every host.
  uint64_t sync_requested_ = 0;  // up to this index
  Round sent_, proven_;          // the last round sent, and the last that a majority answered
  std::deque<Round> rounds_;     // sent but not yet answered by a majority
  int64_t next_round_ns_ = 0, next_hand_over_ns_ = 0;
  int64_t rest_until_ns_ = 0;  // the end of a pause that lets background work keep up
  uint64_t last_heir_ = 0;
  bool are_payments_stopped_ = false;
  bool is_sealed_ = false;
};

}  // namespace casbook::replicate
