// Keeps a node from following a leader whose history has forked (PROTOCOL.md, section 17).
//
// Raft assumes that a leader has all committed entries. That can fail if a rolled-back disk voted
// for it, and its term may even have had another leader. A node therefore holds back each leader's
// first AppendEntries, and compares the index, term and chain of two entries. If they differ, it
// rejects the leader, leaves its own disk unchanged, and tells all peers.
#pragma once

#include <map>

#include "node/node_context.h"

namespace casbook::replicate {

class HistoryCheck {
 public:
  explicit HistoryCheck(NodeContext& node) : node_(node) {}

  // Returns whether the Rules may receive the message. Otherwise holds it and queries the leader.
  bool admit(uint64_t from, const AppendEntries& append);
  // Answers as the leader of the question's term.
  void answer(uint64_t from, const HistoryQuestion& question) const;
  // Returns the message that was held back, if the leader's log continues this node's log.
  std::optional<AppendEntries> judge(uint64_t from, const HistoryAnswer& answer);
  // Returns whether this node rejects a leader that is still reachable.
  bool is_refusing() const { return own_.refused_leader && node_.is_there(own_.refused_leader); }
  // Returns the leader whose answer is overdue, or 0. That leader cannot hear this node, but
  // sessions are still redirected to it.
  uint64_t unresponsive_leader() const;

  // Periodically tells the peers about any problem with this node's disk or leader.
  void tick();
  void note(uint64_t from, const DiskNotice& notice) { heard_[from] = {notice, node_.now_ns}; }
  // Returns the problems that each node, including this one, has reported in the last two seconds.
  std::map<uint64_t, DiskNotice> notices() const;

 private:
  struct Leader {
    uint64_t id = 0, term = 0, boot = 0;
    bool operator==(const Leader&) const = default;
  };
  Leader leader_of(uint64_t id, uint64_t term) const {
    return {id, term, node_.transport->boot_of(id)};
  }
  EntryMark mark_at(uint64_t index) const;
  bool is_fork(const HistoryAnswer& answer) const;

  NodeContext& node_;
  Leader asked_, trusted_, refused_;
  AppendEntries held_;
  DiskNotice own_;
  int64_t first_asked_ns_ = 0, last_asked_ns_ = 0, next_notice_ns_ = 0;
  std::map<uint64_t, std::pair<DiskNotice, int64_t>> heard_;
};

}  // namespace casbook::replicate
