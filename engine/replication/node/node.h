// One host of a cluster. It passes events to consensus and to the object for its current role, a
// Leadership or a FollowerState. A candidate has no such object, because the Rules hold its state.
//
//   collect()    leader: records of the book -> an entry -> consensus -> network, disk
//   receive()    datagrams -> consensus, acknowledgements -> what is reached
//   disk_moved() what is synced -> consensus
//   tick()       heartbeats, elections, repairs, rounds of proof
//   next_task()  what the book's own thread does: apply, promote, rebuild, compare
//
// It is a state machine for one caller at a time, with no threads or clock. An error from an event
// is fatal, such as a failed disk or exhausted memory or terms. See PROTOCOL.md.
#pragma once

#include "node/call_relay.h"
#include "node/election_policy.h"
#include "node/follower_state.h"
#include "node/history_check.h"
#include "node/leadership.h"
#include "transport/peer_disks.h"

namespace casbook::replicate {

// The initial state of a node. The referenced objects must outlive the node.
struct NodeStart {
  journal::Storage& storage;
  journal::JournalState state;  // read from the storage; must belong to this cluster and node
  raft::Log& log;
  transport::Network& network;
  transport::ClusterKeys keys;
  HostedBook& book;
  uint64_t applied = 0;        // the book has the entries up to this index
  bool needs_rebuild = false;  // the book is missing, or may be ahead of the log
};

class Node {
 public:
  static Result<std::unique_ptr<Node>> open(const NodeOptions& options, const NodeStart& start,
                                            int64_t now_ns);

  Result<void> receive(std::span<const std::byte> datagram, int64_t now_ns);
  Result<void> tick(int64_t now_ns);
  int64_t deadline_ns() const;
  // Returns true if it submitted an entry, in which case more records may be ready.
  Result<bool> collect(int64_t now_ns);
  Result<void> disk_moved(int64_t now_ns);
  // Ends the write delay, for a node that is going to stop.
  Result<void> write_at_once(int64_t now_ns);
  void set_keys(const transport::ClusterKeys& keys) const { context_.transport->set_keys(keys); }
  // Pass false if the disk is full or the node is stopping. It then gives up and avoids leadership.
  Result<void> set_able(bool is_able, int64_t now_ns);
  // Seals the term of a leading book. Unless the node hands over or is no longer able to lead, it
  // stands for the next term once the SEAL is committed, and keeps its arena.
  void seal_term();
  // Queues a request about the members (membership.h); a later event brings the answer.
  Result<uint64_t> ask(const MemberRequest& request, int64_t now_ns);
  std::optional<Result<void>> take_answer(uint64_t ticket) {
    return context_.membership.take_answer(ticket);
  }
  // Allows the log to drop its entries up to `index`. Returns false if consensus still needs them.
  Result<bool> compacted(uint64_t index, int64_t now_ns);

  // Returns whether next_task() may return a task other than applying an entry.
  bool has_task() const;
  // Returns the next task. Finish the previous one first. An unfinished apply is returned again.
  Task next_task();
  // Completes a task. Quarantines a book that rejects a committed entry, and returns other errors.
  Result<void> finish(const Task& task, const Result<void>& done, int64_t now_ns);
  // Notes that the book was found quarantined.
  Result<void> quarantine(int64_t now_ns);
  // Notes that the quarantined book was replaced by one that has only committed records.
  Result<void> end_quarantine(int64_t now_ns);

  // Forwarding (node_calls.cc). The first three are for the callers of this host.
  Result<void> submit_calls(uint32_t caller, base::Bytes& frames, int64_t now_ns);
  Result<void> forget_caller(uint32_t caller, int64_t now_ns);
  CallerMails take_mail() { return relay_.take_mail(); }
  bool awaits_answers() const { return relay_.awaits_answers(); }
  // Returns whether a caller waits for the entry that next_task() would apply.
  bool is_entry_awaited() const { return book().has_entry() && relay_.awaits_entries(); }
  // The calls that the leader has to run, and their answers.
  bool has_calls() const;
  std::optional<base::CallBatch> take_calls();
  Result<void> finish_calls(base::CallBatch answers, int64_t now_ns);
  Result<void> answer_calls_late(base::CallBatch answers, int64_t now_ns);
  // Returns when the book last had all that the cluster had committed, or 0 if not in this run.
  int64_t current_ns() const { return current_ns_; }

  // The leader has compacted entries that this node lacks, so the node must fetch a copy from it.
  struct CatchUp {
    Server leader;
    uint64_t base_index = 0;
  };
  std::optional<CatchUp> catch_up_wanted() const;
  // Returns the leader as far as it is known; its address may be empty.
  std::optional<Server> leader() const;
  struct MemberState {
    uint64_t id = 0, received_index = 0, synced_index = 0;  // only the leader knows peers' indexes
    int64_t heard_ns = 0;
    std::optional<ServerRole> role;  // absent if it is not a member
  };
  // Returns this node, then the other members.
  std::vector<MemberState> nodes() const;
  struct Counts {
    uint64_t elections = 0, step_downs = 0, digests = 0;
    Position digest_position;  // of the last digest that this node computed or matched
  };
  const Counts& counts() const { return counts_; }
  Standing standing() const { return context_.standing.get(); }
  const ReplicaState& book() const { return context_.standing; }
  const raft::Consensus& consensus() const { return context_.consensus; }
  const raft::Rules& rules() const { return context_.rules(); }
  const transport::Transport& transport() const { return *context_.transport; }
  bool is_disk_stalled() const { return disk_watch_.is_stalled(); }
  // As in DigestJudge.
  bool awaits_own_check() const { return leadership_ && leadership_->awaits_own_check(); }
  void note_own_check() {
    if (leadership_) leadership_->note_own_check();
  }
  bool is_pacing_elections() const { return !term_pace_.allows_election(context_.now_ns); }
  const HistoryCheck& history() const { return history_; }
  const transport::PeerDisks& disks() const { return disks_; }
  // The node's owner must call sync() on it periodically, and at shutdown.
  transport::DiskRuns& runs() { return context_.runs; }

 private:
  Node(const NodeOptions& options, const NodeStart& start, transport::PeerDisks disks);

  Result<void> deliver_inbox();
  Result<void> deliver(uint64_t from, Message&& message);
  Result<void> deliver_to_rules(uint64_t from, raft::Rpc&& rpc);
  void deliver_call_data(uint64_t from, const CallData& frame);
  Result<void> send_answers(int64_t now_ns);
  void exchange_calls(std::vector<Outgoing>& messages);
  void maintain_preferred_leader();
  Result<void> settle();
  Result<void> end_event();
  void change_role();
  bool wants_to_lead() const;
  bool may_stand_again() const;
  void replace_sealed_term();
  Result<void> check_own_disk();
  void note_progress_of_disk();
  Result<void> name_peers();
  void forgive_removed();
  Result<void> maintain_members();
  MembershipView membership_view() const;

  transport::PeerDisks disks_;
  NodeContext context_;
  std::optional<Leadership> leadership_;
  std::optional<FollowerState> following_;
  HistoryCheck history_{context_};
  CallRelay relay_{context_};
  PreferredLeader preferred_{context_};
  DiskWatch disk_watch_;
  ElectionRateLimiter term_pace_;
  int64_t current_ns_ = 0;
  std::vector<std::pair<uint64_t, Message>> inbox_;
  Counts counts_;
  bool is_able_ = true;
  std::pair<Role, uint64_t> traced_{};                                // role and term
  std::pair<uint64_t, std::vector<uint64_t>> named_{UINT64_MAX, {}};  // version, leaving members
  int64_t refused_since_ns_ = 0, leaderless_since_ns_ = 0;            // 0 if that is not the case
};

}  // namespace casbook::replicate
