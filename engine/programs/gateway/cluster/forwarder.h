// The gateway as a caller that forwards (core/api/forward/README.md), so that a follower can serve
// clients that know nothing of clusters. All clients share one line to the daemon.
#pragma once

#include "api/forward/caller.h"
#include "arena/os_file.h"
#include "gateway/commands/book_file.h"
#include "gateway/commands/job_queue.h"
#include "gateway/protocol/config.h"

namespace casbook::gateway {

class Forwarder {
 public:
  explicit Forwarder(Loop& loop);

  api::Caller& caller() { return caller_; }
  // Returns a read that is sent after this call. All who ask in one turn of the loop share it.
  api::CallPtr share_read(int64_t deadline_ns);
  // Sends and receives. `file` is null while the book is between two files.
  void advance(const BookFile* file);
  // Has the loop woken when advance() may have work. Returns the longest time for which it may
  // sleep.
  std::optional<uint64_t> arrange_wake(BookFile* file);

 private:
  api::Caller caller_;
  api::CallPtr unsent_read_;
  // The line's descriptor changes, and libuv must not watch a closed one. So it watches this.
  const arena::OsFile epoll_;
  Handle<uv_poll_t> poll_;
  uint64_t watched_line_ = 0;
  bool is_polling_ = false;
};

// Finds out whether the leader's gateway accepts connections. If it does not, a follower serves
// cluster clients too.
class LeaderProbe {
 public:
  explicit LeaderProbe(Loop& loop) : loop_(loop), jobs_(loop) {}

  // Returns the result of a probe that began at or after `since_ms` of the loop's clock. If there
  // is none, it begins one and returns nothing.
  std::optional<bool> is_reachable(const Endpoint& gateway, uint64_t since_ms);
  bool is_idle() const { return jobs_.is_idle(); }

 private:
  Loop& loop_;
  JobQueue jobs_;
  std::shared_ptr<Job> probe_;
  uint64_t begun_ms_ = 0;
};

}  // namespace casbook::gateway
