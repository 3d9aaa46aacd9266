// Raft for one node. It runs the Rules, and stores their decisions before any message is sent.
//
// An event syncs term and vote, appends to the log in memory, keeps a committed configuration on
// disk, and only then queues its messages for take_messages(). write_due() hands entries to the
// disk, so the caller sends first and followers write meanwhile.
//
// Events return the errors of the Rules and of the storage. After a fatal error, failure() is set
// and the node must stop. Not thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/assert.h"
#include "journal/configuration_file.h"
#include "journal/state_file.h"
#include "raft/log.h"
#include "raft/rules.h"
#include "raft/write_delay.h"

namespace casbook::raft {

// Chooses the timeout for an election or a hand-over that is under way.
//
// The candidate syncs its vote, then each voter does, and then they sync the first entry. So the
// timeout follows the time that this node's last vote took. Other nodes may have slower disks, so
// it also doubles with each term that commits nothing. Once a term has committed an entry, the
// configured timeout applies again, and a dead leader is noticed as soon as with fast disks.
class ElectionTimeout {
 public:
  explicit ElectionTimeout(uint32_t configured_ms = 0) : configured_ms_(configured_ms) {}

  void note_vote_synced(uint64_t term, int64_t duration_ms) {
    CASBOOK_ASSERT(term >= term_ && duration_ms >= 0);
    if (term != term_) failed_terms_ = std::min(failed_terms_ + 1, kDoublingsMax + 1);
    term_ = term;
    vote_ms_ = duration_ms;
  }
  void note_commit_in_term() { failed_terms_ = 0; }
  bool is_electing() const { return failed_terms_ != 0; }

  uint32_t choose_ms(bool is_transferring) const {
    if (!is_electing() && !is_transferring) return configured_ms_;
    const int64_t doubled_ms = int64_t{configured_ms_} << std::max(failed_terms_ - 1, 0);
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
  int failed_terms_ = 0;  // including the present one
  int64_t vote_ms_ = 0;
};

class Consensus {
 public:
  Consensus(journal::Storage& storage, const journal::JournalState& state, Log& log,
            const WriteDelayLimits& limits)
      : storage_(storage), state_(state), log_(log), write_delay_(limits) {}
  // Recovers the Rules, and must precede all events. `members` is used if no file has the
  // configuration at the log's base. `applied` is the last entry that the book has.
  Result<void> recover(const ConsensusOptions& options, const Configuration& members,
                       uint64_t applied, int64_t now_ns);

  Result<void> receive(uint64_t from, const Rpc& message, int64_t now_ns);
  Result<void> timeout(int64_t now_ns);
  Result<void> submit(EntryPtr entry, int64_t now_ns);
  Result<void> transfer(uint64_t to, int64_t now_ns);
  Result<void> stand_again(int64_t now_ns);
  Result<void> compact(uint64_t index, int64_t now_ns);
  Result<void> forget_matches(int64_t now_ns);
  // Tells the Rules what the log has synced since the last call.
  Result<void> note_synced(int64_t now_ns);
  void set_may_lead(bool may_lead) { rules_->set_may_lead(may_lead); }

  Result<void> write_due(int64_t now_ns);
  WriteDelay& write_delay() { return write_delay_; }
  int64_t deadline_ns() const;

  // Returns whether a queued message rejects an AppendEntries.
  bool has_rejection() const;
  std::vector<OutgoingRpc> take_messages() { return std::exchange(messages_, {}); }
  const std::optional<Error>& failure() const { return failure_; }

  const Rules& rules() const { return *rules_; }
  uint64_t synced_index() const { return synced_; }
  // Returns the last entry that is both committed and synced here: the book may apply it.
  uint64_t settled_index() const {
    return std::min(std::max(rules_->commit_index(), announced_commit_), synced_);
  }
  // Notes a commit that the leader has announced outside AppendEntries. Precondition: this log is
  // known to equal the leader's up to `index`.
  void note_announced_commit(uint64_t index) {
    announced_commit_ = std::max(announced_commit_, index);
  }
  // Encodes the file `configuration` for a copy of the journal. Returns no bytes if there is none.
  std::vector<std::byte> encode_kept_configuration() const;
  // Returns the last configuration that is known to be committed. After a start, the Rules know
  // only an earlier one until they hear a leader.
  Configuration last_committed_configuration() const;

 private:
  Result<void> carry_out(Result<Update>&& update, int64_t now_ns);
  Result<void> write(const Update& update, int64_t now_ns);
  void adapt_election_timeout();
  Result<void> recover_configuration(Recovered& recovered, uint64_t applied);
  Result<void> keep_configuration(uint64_t index, const Configuration& configuration);

  journal::Storage& storage_;
  journal::JournalState state_;
  Log& log_;
  std::unique_ptr<Rules> rules_;
  WriteDelay write_delay_;
  ElectionTimeout election_timeout_;
  uint64_t synced_ = 0;
  uint64_t announced_commit_ = 0;
  journal::KeptConfiguration kept_;
  uint64_t kept_version_ = UINT64_MAX;
  std::vector<OutgoingRpc> messages_;
  std::optional<Error> failure_;
};

}  // namespace casbook::raft
