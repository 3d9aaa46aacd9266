// Lets a limited number of connections wait for their next request. Thread-safe.
#pragma once

#include <cstddef>
#include <mutex>

#include "arena/os_file.h"

namespace casbook::daemon {

class IdleConnections {
 public:
  IdleConnections();

  size_t count_max() const { return count_max_; }
  // Waits until the socket is readable. Returns false if the connection is to be closed instead:
  // too many wait already, it has been idle for a minute, or dismiss() is in effect.
  bool await_request(const arena::OsFile& socket);
  // Ends all waits, also later ones, until each call has had its resume().
  void dismiss() const;
  void resume() const;

 private:
  const arena::OsFile dismissal_;
  const size_t count_max_;
  std::mutex mutex_;  // of `count_`
  size_t count_ = 0;
};

}  // namespace casbook::daemon
