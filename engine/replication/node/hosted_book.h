// A node's interface to its book, which is the daemon's arena or the simulator's. The calls are
// serialised like those of the Node, and none of them blocks.
#pragma once

#include "commit/store.h"
#include "journal/record_body.h"
#include "node/announce.h"
#include "node/digest.h"
#include "raft/log.h"

namespace casbook::replicate {

class HostedBook {
 public:
  virtual ~HostedBook() = default;
  // After this returns, no further commit of the term can be claimed.
  virtual void seal(uint64_t term) = 0;
  // Lets the arena follow again. Precondition: its term is sealed, and all its records are
  // committed.
  virtual void resume_following() = 0;
  // Fills the entry's first_lsn, count, term and body with whole records of one term, starting at
  // `from_lsn`. Returns false if there are none.
  virtual Result<bool> take(uint64_t from_lsn, uint64_t bytes_max, LogEntry& entry) = 0;
  // Returns how long to wait after taking so many records, so that background work keeps up.
  virtual int64_t find_pause_ns(uint64_t /*records*/) const { return 0; }
  virtual uint64_t end_lsn() const = 0;  // the last record's LSN + 1
  virtual Waits waits() const = 0;
  // Returns whether the book knows that the term of `position` ended before that position.
  virtual bool is_undone(Position position) const = 0;
  virtual void tell_quorum(Position position) = 0;
  virtual void tell_durable(Position position) = 0;
  // As announce_committed() below.
  virtual void tell_committed(const raft::Log& log, uint64_t index) = 0;
  virtual void tell_leader(const std::optional<Server>& leader, uint64_t term) = 0;
  virtual void tell_leading_until(int64_t ns) = 0;  // 0 if the node is not leading
  // These get the count of requests to confirm leadership, and publish how many are confirmed.
  virtual uint64_t confirm_asked() const = 0;
  virtual void tell_confirmed(uint64_t asked) = 0;
  // Stops all commits to the book, and also all reads if it has diverged.
  virtual void quarantine(const std::optional<Divergence>& divergence) = 0;
};

// Returns whether the log continues the arena's durable records. Only then do the arena's account
// handles mean the same to the leader.
bool continues_arena(const raft::Log& log, const commit::Store& store);

// Tells the callers in an arena that is being replaced, or that is catching up, what the cluster
// has committed meanwhile (PROTOCOL.md, section 6).
// Does nothing unless the log continues the arena. Preconditions: entry `index` is committed, and
// an arena whose role is sealed will never follow again.
void announce_committed(const commit::Store& store, const raft::Log& log, uint64_t index);

}  // namespace casbook::replicate
