// Raft's rules, by libraft's raft_step(): events in, updates out. No I/O, no threads, no clock of
// its own; keeps indices and terms, never an entry's bytes.
//
// Guards here are against the traps that README.md lists (D1 to D29).
//
// Not thread-safe. Nothing here waits.
#pragma once

#include <optional>
#include <string>

#include <casbook/result.h>

#include "raft/configuration.h"
#include "raft/rpc.h"

namespace casbook::raft {

enum class Role { follower, candidate, leader };

// What a node comes back with from its disk.
struct Recovered {
  uint64_t node = 0;  // not 0
  // Not below the term of any entry. 0 next to the first entry alone: a crash before the first
  // save.
  uint64_t term = 0, voted_for = 0;
  // Before the first entry that is kept; 0: all are.
  uint64_t base_index = 0, base_term = 0;
  Configuration configuration;    // as of base_index; used when that is not 0
  std::vector<EntryPtr> entries;  // behind the base: index, term, type; body of changes only
};

struct ConsensusOptions {
  uint32_t election_timeout_ms = 150;  // and up to twice that, at random
  uint32_t heartbeat_ms = 30;
  uint32_t inflight_max = 4096;  // entries sent and not answered, per follower
  uint32_t seed = 1;
};

// In the order in which it has to be done: term and vote on disk, then entries to the log (from
// the first one's index on they replace what is there), then messages out.
struct Update {
  bool has_term_or_vote = false;
  uint64_t term = 0, voted_for = 0;
  std::vector<EntryPtr> entries;
  std::vector<OutgoingRpc> messages;
};

// Fatal errors of events, after which the node has to stop: damaged (a committed entry differs from
// the leader's), no_memory. All others change nothing.
class Rules {
 public:
  // damaged: what was recovered contradicts itself.
  static Result<std::unique_ptr<Rules>> open(const Recovered& recovered,
                                             const ConsensusOptions& options, int64_t now_ms);
  ~Rules();

  // Events. The update has to be carried out before the next event. `now_ms` never falls.
  //
  // bad_argument: no node that follows the rules says this; drop it. Of AppendEntries as many
  // entries count as are there. `Received` is not for here.
  Result<Update> receive(uint64_t from, const Rpc& message, int64_t now_ms);
  // The entry `index` of `term` is on disk and all before it are; in the order of the updates. Of
  // an entry that was replaced meanwhile it is without effect (D13).
  Result<Update> persisted(uint64_t index, uint64_t term, int64_t now_ms);
  // When deadline_ms() is reached: heartbeats, elections. book_full: the terms are used up, this
  // node leads no more; said once per election timeout.
  Result<Update> timeout(int64_t now_ms);
  // Leader only; entry->index is last_index() + 1. not_leader: also when entry->term is not term(),
  // and while leadership is being transferred. bad_argument: a change that is none, or that comes
  // before the one before it, or an entry of this term, is committed: see may_change().
  Result<Update> submit(EntryPtr entry, int64_t now_ms);
  // 0: to the one that has most. not_leader, bad_argument.
  Result<Update> transfer(uint64_t to, int64_t now_ms);
  // Makes the leader a candidate of the next term. Preconditions: it is one of several voters, it
  // may lead, its whole log is on disk, and a term is left.
  Result<Update> stand_again(int64_t now_ms);
  // The log was cut at its old end: entries up to `index` are gone from it. No messages come of it.
  // bad_argument: it is not committed, or not on disk. Followers that lack an entry behind it do
  // not get on from this leader.
  Result<Update> compacted(uint64_t index, int64_t now_ms);
  // Leader only: counts nothing that followers have acknowledged so far, and asks each what it has.
  // The commit index stays; a barrier may come of it (D28).
  Result<Update> forget_matches(int64_t now_ms);

  // Whether this node may become leader; true at first. While false it follows and votes, asks
  // nobody for a vote, and takes no leadership that is handed to it. One that leads goes on, and
  // a single voter leads in any case.
  void set_may_lead(bool may_lead);
  // Applies to the running timer too. Precondition: it is longer than a heartbeat.
  void set_election_timeout(uint32_t timeout_ms);
  uint32_t election_timeout_ms() const;

  Role role() const;
  uint64_t term() const;
  // As far as known, in this term (D18). Without an address: the log does not have it yet.
  std::optional<Server> leader() const;
  uint64_t last_index() const;
  // On this node's disk, as far as persisted() said.
  uint64_t stored_index() const;
  // Never falls, see D2. Of a follower it may be beyond stored_index().
  uint64_t commit_index() const;
  int64_t deadline_ms() const;
  // Of the last change in the log, committed or not.
  const Configuration& configuration() const;
  // Counts what happens to it: another one, cut off, committed.
  uint64_t configuration_version() const;
  // The last one that is known to be committed. Until the one behind it is, both are in force: who
  // is in either of them has to be heard.
  const Configuration& committed_configuration() const;
  uint64_t committed_configuration_index() const;
  // Leads, and no change is under way: submit() takes one.
  bool may_change() const;
  // Leads, and hands the lead over just now: submit() takes nothing.
  bool is_transferring() const;
  // Of a follower, as the leader knows: what it has on disk. 0: not known, not leader.
  uint64_t match_index(uint64_t node) const;

 private:
  struct Impl;
  explicit Rules(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace casbook::raft
