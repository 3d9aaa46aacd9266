// `casbook serve --background`, for a host without a service manager.
#pragma once

#include <functional>
#include <string>

#include <sys/types.h>

#include <casbook/result.h>

namespace casbook::cli {

// Runs `serve` in a child process with a session of its own, and appends its output to `log`.
// Returns its process id when it reports that it is ready. Precondition: this process has one
// thread. Errors: the last line of the log, if the child ends first; wait_timeout, after a minute,
// and the child keeps running.
Result<pid_t> start_in_background(const std::string& log, const std::function<int()>& serve);

}  // namespace casbook::cli
