// Stops a book's daemon and gateways, and waits until they have exited.
#pragma once

#include <chrono>
#include <string>

#include <sys/types.h>

#include <casbook/result.h>

namespace casbook::cli {

// A process ID that was read from a file may be stale, or may come from another container. So a
// service is identified by that ID together with the file on which it holds a lock.
struct RunningService {
  std::string name;  // for messages, such as "daemon"
  pid_t pid = 0;
  std::string locked_file;
};

// Sends SIGTERM to the service, and waits until it has exited. It signals no process that does not
// have the file open. Errors: no_permission; io_error if this process cannot see the service;
// wait_timeout, and the service still stops later.
Result<void> stop_service(const RunningService& service, std::chrono::milliseconds timeout);

}  // namespace casbook::cli
