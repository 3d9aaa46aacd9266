// Carries a request for a resize from a thread of the control socket to the main thread of a single
// host, and the outcome back. One request at a time. Thread-safe.
#pragma once

#include <condition_variable>
#include <mutex>

#include "daemon/serving/resize_request.h"

namespace casbook::daemon {

class ResizeMailbox {
 public:
  // Blocks until the request is answered. Errors: bad_argument; backpressure: there is another
  // request; book_closed: this life of the daemon ended before it took the request; the answer.
  Result<Json> handle_request(const Json& request, const ControlCommands::MustStop& must_stop);

  // Returns the request that waits, if there is one. The caller must answer it.
  std::optional<HostResize> take();
  void answer(Result<void> outcome);

 private:
  enum class State { empty, waiting, taken, answered };

  std::mutex mutex_;
  std::condition_variable answered_;
  State state_ = State::empty;
  HostResize request_;
  Result<void> outcome_;
};

}  // namespace casbook::daemon
