// The connection between a caller and its host's daemon. No function blocks.
#pragma once

#include "api/core.h"
#include "base/call_frame.h"

namespace casbook::api {

// The simulator has a connection of its own.
class DaemonConnection {
 public:
  virtual ~DaemonConnection() = default;
  // Errors: not_served, backpressure, no_permission, foreign_file, io_error.
  virtual Result<void> open(const Core& core) = 0;
  virtual void close() = 0;
  // Sends from the front of `out` and appends to `in`, as much as it can at once. Returns false if
  // the daemon has closed the connection. Precondition: it is open.
  virtual bool exchange(base::Bytes& out, base::Bytes& in) = 0;
  // Returns a descriptor that becomes readable when there is something to receive, or -1.
  virtual int descriptor() const { return -1; }
};

// Connects to arena::call_socket_path().
std::unique_ptr<DaemonConnection> make_socket_connection();

}  // namespace casbook::api
