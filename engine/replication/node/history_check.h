// Keeps a node from following a leader whose log is another history (PROTOCOL.md, section 17).
//
// Raft trusts a leader to have all that was committed. One that an older copy of a disk helped to
// elect may not, and its term may have had another leader before. So a node holds back the first
// AppendEntries of each leader, asks for two of its entries, and compares index, term and chain.
// Where they differ it takes nothing of that leader, keeps its disk, and tells all peers.
#pragma once

#include <map>

#include "node/node_parts.h"

namespace casbook::replicate {

class HistoryCheck {
 public:
  explicit HistoryCheck(NodeParts& node) : node_(node) {}

  // Returns whether the Rules may have that message. If not, it is held back and the leader asked.
  bool admit(uint64_t from, const AppendEntries& append);
  // Answers as the leader of the question's term.
  void answer(uint64_t from, const HistoryQuestion& question) const;
  // Returns the message that was held back, where the leader's log continues this one.
  std::optional<AppendEntries> judge(uint64_t from, const HistoryAnswer& answer);
  // Returns whether a leader that this node refuses is still there.
  bool is_refusing() const { return own_.refused_leader && node_.is_there(own_.refused_leader); }
  // Returns the leader whose answer is overdue, 0: none. It does not hear this node, whose sessions
  // are sent there all the same.
  uint64_t deaf_leader() const;

  // Tells the peers, again and again, what is wrong with this node's disk or leader.
  void tick();
  void note(uint64_t from, const DiskNotice& notice) { heard_[from] = {notice, node_.now_ns}; }
  // Returns what is wrong, by node: as this one and its peers have said it within two seconds.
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

  NodeParts& node_;
  Leader asked_, trusted_, refused_;
  AppendEntries held_;
  DiskNotice own_;
  int64_t first_asked_ns_ = 0, last_asked_ns_ = 0, next_notice_ns_ = 0;
  std::map<uint64_t, std::pair<DiskNotice, int64_t>> heard_;
};

}  // namespace casbook::replicate
