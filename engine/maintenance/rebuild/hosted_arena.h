// The arena that a node serves, and its exchange for another when the node has led and was deposed.
//
//   none --rebuild()--> following --promote()--> leading --seal()--> sealed
//                           ^----- resume_following() or rebuild() -----|
//
// HostedBook's functions are called by any thread, under the node's mutex; apply(), promote() and
// rebuild() by the one that does the book's work, without it. Whoever uses an arena while it is
// exchanged holds it: it is unmapped when the last lets it go.
#pragma once

#include <mutex>

#include "journal/resize_order.h"
#include "journal/state_file.h"
#include "maintenance/rebuild/build_arena.h"
#include "maintenance/upkeep/served_arena.h"
#include "node/node.h"
#include "node/replica.h"

namespace casbook::daemon {

class HostedArena : public replicate::HostedBook {
 public:
  HostedArena(const Config& config, journal::Storage& storage, const journal::JournalState& state);
  ~HostedArena() override;

  // What memory has, if it is this journal's and never led since it was built; false: there is no
  // such arena. Errors: already_served, foreign_journal, no_permission and the like.
  Result<bool> attach();
  // Lets the callers in an arena that attach() could not reuse forward their calls.
  Result<void> serve_until_rebuilt(const raft::Log& log);
  // A new one from checkpoint and journal, up to `committed` if the journal's checkpoints do not
  // have more; it takes the place of the one that is there. Where memory has no room for both, a
  // small, empty stand-in has the name until all processes have left the old file.
  Result<void> rebuild(Position committed);
  // As rebuild(), but the quarantined arena stays as it is after an error, also after no_memory.
  Result<void> rebuild_quarantined(Position committed);
  // Applies its records. An order to resize exchanges the arena, as rebuild() does.
  Result<void> apply(const raft::LogEntry& entry);
  // Has take() give the order as the record behind the SEAL, and returns its position. The arena
  // does not get it. Under the node's mutex; the term is sealed.
  Position append_resize_order(const journal::ResizeOrder& order);
  // Opens the term, and converts the leases' deadlines to this host's clock.
  Result<void> promote(uint64_t term, std::optional<int64_t> clock_shift_ns);
  transport::Digest make_digest(const replicate::DigestPlan& plan, raft::Log& log);
  replicate::Comparison compare(const transport::Digest& digest, raft::Log& log);
  // Of the cell or entry, in the words of this book's tables.
  std::string where(const replicate::Divergence& divergence) const;
  // The file that is served has no name any more, or another file has it.
  bool has_lost_file() const;
  // Returns whether the book waits for memory to follow a growth. Relaxed: the caller asks again.
  bool lacks_room() const { return lacks_room_.load_relaxed() != 0; }
  // All that was committed is in the journal: the next daemon may go on with this arena.
  void mark_clean();
  // Ends a promotion or rebuild that waits for room, and the checkpoint that is being taken: the
  // node ends.
  void stop();
  // Ends only the background work, such as checkpoints, and waits for it.
  void stop_jobs();
  bool must_stop() const;
  // Tells checkpoints up to where this node's own journal is synced, and which segments are being
  // read. Before the node's threads begin.
  void tie_to_log(std::function<uint64_t()> synced_lsn, const journal::SegmentHolds* holds);
  // Says how damaged data is fetched again. Before the node's threads begin.
  void tie_to_peers(FetchRuns fetch_runs, PeerRepairs repairs);

  std::shared_ptr<ServedArena> served() const;  // null: there is none yet
  void wake_demand();
  void tell_journal(arena::JournalState state, Code code = {});
  // The lines for people and metrics, of the arena as it is now.
  struct Lines {
    std::shared_ptr<void> keep;
    arena::JournalLines* journal = nullptr;
    arena::ReplicationLines* replication = nullptr;
  };
  Lines lines() const;

  void seal(uint64_t term) override;
  void resume_following() override;
  Result<bool> take(uint64_t from_lsn, uint64_t bytes_max, raft::LogEntry& entry) override;
  int64_t find_pause_ns(uint64_t records) const override;
  uint64_t end_lsn() const override;
  replicate::Waits waits() const override;
  bool is_undone(Position position) const override;
  void tell_quorum(Position position) override;
  void tell_durable(Position position) override;
  void tell_committed(const raft::Log& log, uint64_t index) override;
  void tell_leader(const std::optional<raft::Server>& leader, uint64_t term) override;
  void tell_leading_until(int64_t ns) override;
  uint64_t confirm_asked() const override;
  void tell_confirmed(uint64_t asked) override;
  void quarantine(const std::optional<replicate::Divergence>& divergence) override;

 private:
  struct Arena;
  std::shared_ptr<Arena> current() const;
  Result<std::shared_ptr<Arena>> open_arena();
  Result<void> begin_following(Arena& arena);
  Result<void> admit_callers(Arena& arena, const raft::Log& log);
  Result<void> retry_for_room(const std::function<Result<void>()>& step);
  Result<void> apply_resize_order(Arena& arena, const raft::LogEntry& entry);
  Result<journal::Replayed> replace(const ArenaSource& source, arena::ReplicaRole role);
  Result<void> put_stand_in(const arena::CreateRequest& book);
  Result<journal::Replayed> replace_without_room(const ArenaSource& source);
  Result<void> load_founding_digest();
  enum class WithoutRoom { wait, fail };
  Result<void> exchange(Position committed, WithoutRoom without_room);
  void install(std::shared_ptr<Arena> arena);
  void equip(Checkpoints& checkpoints) const;
  Result<uint64_t> lsn_to_build(Position committed) const;

  base::AtomicU64 lacks_room_{};
  const Config& config_;
  journal::Storage& storage_;
  const journal::JournalState state_;
  replicate::Digests digests_;  // of the thread that applies, as the next three
  journal::BookShape founded_shape_{};
  uint64_t founding_digest_ = 0;
  bool was_resized_ = false;
  std::function<uint64_t()> synced_lsn_{};
  const journal::SegmentHolds* holds_ = nullptr;
  FetchRuns fetch_runs_;
  PeerRepairs repairs_;
  mutable std::mutex mutex_;  // of what follows
  std::shared_ptr<Arena> arena_;
  bool is_clean_ = false, is_stopping_ = false;
  bool is_exchanged_ = false;  // the name is about to lead to another file
};

// Plans the empty book that a group begins with.
Result<arena::CreateRequest> plan_group_book(const Config& config);
// Returns what has to be equal on all nodes for records to fit: the layout that the log began with.
uint64_t digest_of(const journal::BookShape& shape);

}  // namespace casbook::daemon
