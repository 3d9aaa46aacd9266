// Runs the command of `lease run`. All its processes must end with the runner, and by a deadline. A
// guard process (lease_guard.h) enforces that even if the runner is killed or stopped.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include <signal.h>

#include "arena/os_file.h"

namespace casbook::cli {

// Use only one instance, in a single-threaded process. Forwarded signals stay blocked afterwards.
class LeaseJob {
 public:
  LeaseJob() = default;
  ~LeaseJob() { end(); }
  LeaseJob(const LeaseJob&) = delete;
  LeaseJob& operator=(const LeaseJob&) = delete;

  // Reads the clock of the deadlines, which goes on while the machine sleeps.
  static std::chrono::nanoseconds now();

  // A command that cannot be executed ends with 126 or 127. Errors: io_error, no_memory.
  Result<void> start(std::vector<std::string> command, std::chrono::nanoseconds deadline);
  // Returns false and changes nothing if the previous deadline has passed.
  bool move_deadline(std::chrono::nanoseconds deadline);
  // Send SIGTERM and SIGKILL to the command and all its descendants.
  void terminate() const;
  void kill();
  // Sleeps, and forwards a signal if one comes. Returns the command's exit code, as a shell gives
  // it, once the command and its descendants have ended.
  std::optional<int> wait(std::chrono::nanoseconds at_most);
  // Kills the remaining processes and waits for them.
  void end();

 private:
  std::optional<int> reap_guard(int options);

  pid_t guard_ = -1;
  std::vector<pid_t> inherited_;  // children that this process had before; not part of the job
  sigset_t awaited_{};
  std::chrono::nanoseconds deadline_ = std::chrono::nanoseconds::max();
  arena::OsFile timer_, orders_;
};

}  // namespace casbook::cli
