// Tracks a node's book across Raft roles: its state, its next task, and what sessions can see.
//
//   following --elected, all up to the barrier applied--> promoting --OPEN(term)--> leading
//       ^                                                                             |
//       |                                              deposed: SEAL(term), at once   |
//       +-- the same arena if its SEAL is committed, else another -- sealed <---------+
//
// A following or leading book is quarantined if it diverges, or by an operator. A leader first
// hands over. The node still votes and keeps the log, but needs a new arena to follow again.
#pragma once

#include "node/hosted_book.h"
#include "raft/consensus.h"

namespace casbook::replicate {

enum class Standing { following, promoting, leading, sealed, quarantined };

// Why a node's book is not used any more.
struct Quarantine {
  std::optional<Divergence> divergence{};  // absent if an operator or `error` was the cause
  bool is_of_majority = false;             // a majority confirmed the divergence
  std::optional<Error> error{};
};

// Work on the book, done without the node's mutex and brought back to Node::finish().
struct Task {
  enum class Kind {
    none,
    apply,    // applies `entry` to the book
    promote,  // opens the book for `term`
    rebuild,  // builds a new arena, up to `committed` or to its checkpoint
    digest,   // computes `made` according to `plan`
    compare,  // compares the book with `digest`, and sets `compared`
  };
  Kind kind = Kind::none;
  EntryPtr entry{};
  uint64_t term = 0;
  std::optional<int64_t> clock_shift_ns{};  // from the last leader's lease clock to this host's
  Position committed{};
  DigestPlan plan{};
  std::shared_ptr<const Digest> digest{};
  Digest made{};
  Comparison compared{};
};

class ReplicaState {
 public:
  ReplicaState(HostedBook& book, raft::Log& log, const raft::Consensus& consensus)
      : book_(book), log_(log), consensus_(consensus) {}

  Standing get() const { return standing_; }
  // Includes promotion, because the records that renew the leases need space in the ring.
  bool is_open() const {
    return standing_ == Standing::leading || standing_ == Standing::promoting;
  }
  bool has_entry() const {
    return standing_ == Standing::following && applied_ < consensus_.settled_index();
  }
  bool needs_rebuild() const { return standing_ == Standing::sealed && !seal_index_; }
  // Returns the last term for which the book was opened. The Raft term may be later.
  uint64_t led_term() const { return led_term_; }
  uint64_t applied_index() const { return applied_; }
  const std::optional<Quarantine>& quarantine() const { return quarantine_; }

  // Returns the next apply or promote task, if any. Precondition: the book is following.
  Task next_task();
  void note_applied(uint64_t index);
  void note_promoted();
  // Compares the leader's lease clock with this host's. A delay only makes leases longer.
  void note_lease_clock(const LeaseClock& clock);
  // Starts following with an arena that has the entries up to `applied`, and publishes all again.
  void follow_from(uint64_t applied);
  // Seals the term: no session claims a commit that a majority will never have.
  void step_down();
  // Does nothing during a rebuild, or during a promotion unless the quarantine has an error.
  void enter_quarantine(Quarantine quarantine);
  // As follow_from(), for a new arena that has replaced a quarantined one.
  void leave_quarantine(uint64_t applied);

  void publish_reached(uint64_t quorum_index);
  void publish_leader(const std::optional<Server>& leader);

 private:
  std::optional<uint64_t> find_committed_seal() const;
  void resume_if_synced();
  void publish_committed();

  HostedBook& book_;
  raft::Log& log_;
  const raft::Consensus& consensus_;
  Standing standing_ = Standing::sealed;
  uint64_t led_term_ = 0, applied_ = 0;
  std::optional<uint64_t> seal_index_;  // the arena can follow again once this entry is synced
  std::optional<Quarantine> quarantine_;
  bool is_behind_ = false;     // from the start of a rebuild until the next arena has caught up
  Position shifted_position_;  // the shift is valid for a book that ends here
  std::optional<int64_t> clock_shift_ns_;
  struct Published {
    uint64_t committed_index = 0;
    Position quorum, durable;
    std::optional<Server> leader;
    uint64_t term = 0;
  } published_;
};

}  // namespace casbook::replicate
