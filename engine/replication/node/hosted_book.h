// The book, as a node sees it: the daemon's arena, or the simulator's. Called under whatever keeps
// the Node's callers apart; none of these blocks.
#pragma once

#include "journal/record_body.h"
#include "node/announce.h"
#include "node/digest.h"
#include "node/rebuild_notice.h"

namespace casbook::replicate {

class HostedBook {
 public:
  virtual ~HostedBook() = default;
  // No commit of that term is claimed any more once this returns.
  virtual void seal(uint64_t term) = 0;
  // Lets the arena follow again. Precondition: its term is sealed, and all its records are
  // committed.
  virtual void resume_following() = 0;
  // Whole records from `from_lsn` on, of one term, into `entry`: first_lsn, count, term, body.
  // False: there is none.
  virtual Result<bool> take(uint64_t from_lsn, uint64_t bytes_max, journal::BodyForm form,
                            LogEntry& entry) = 0;
  // Returns how long to wait after taking so many records, so that background work keeps up.
  virtual int64_t find_pause_ns(uint64_t /*records*/) const { return 0; }
  virtual uint64_t end_lsn() const = 0;  // one behind the last record
  virtual Waits waits() const = 0;
  // Returns true where the book knows that the term of `position` ended before it.
  virtual bool is_undone(Position position) const = 0;
  virtual void tell_quorum(Position position) = 0;
  virtual void tell_durable(Position position) = 0;
  // As announce_committed() in rebuild_notice.h.
  virtual void tell_committed(const raft::Log& log, uint64_t index) = 0;
  virtual void tell_leader(const std::optional<Server>& leader, uint64_t term) = 0;
  virtual void tell_leading_until(int64_t ns) = 0;  // 0: not leading
  // Requests for proof that this node leads, counted; and those that were proven.
  virtual uint64_t confirm_asked() const = 0;
  virtual void tell_confirmed(uint64_t asked) = 0;
  // Nothing is committed in it any more; where it diverged, nothing is read from it either.
  virtual void quarantine(const std::optional<Divergence>& divergence) = 0;
};

}  // namespace casbook::replicate
