// The command of `lease run`: a process group that ends with its runner, and by a deadline.
//
// PR_SET_PDEATHSIG ends the child of a killed runner, but not the child's children, and nothing of
// a runner that is stopped. So a guard process stands in the group: it kills the group when the
// runner is gone, or when a timer runs out that the runner keeps setting anew.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include <signal.h>

#include "arena/os_file.h"

namespace casbook::cli {

// One in a process, which has one thread. The signals that it forwards stay blocked for good.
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
  // Returns false, and leaves it, if the former deadline has passed.
  bool move_deadline(std::chrono::nanoseconds deadline);
  void send(int signal) const;
  // Sleeps, and forwards a signal if one comes. Returns the child's exit code once it has ended, as
  // a shell gives it.
  std::optional<int> wait(std::chrono::nanoseconds at_most);
  // Gives what the command left behind, like the `tee` of its log, up to 100 ms to end.
  void await_stragglers() const;
  // Kills what is left of the group.
  void end();

 private:
  [[noreturn]] void run_child(std::vector<std::string>& command, pid_t runner, int gate) const;
  [[noreturn]] void run_guard(int runner_lives, int gate) const;
  void handle_stop(int signal);

  // The child is reaped by end() only, so its pid, which names the group, is not reused before.
  pid_t child_ = -1, guard_ = -1;
  sigset_t awaited_{}, mask_before_{};
  std::chrono::nanoseconds deadline_ = std::chrono::nanoseconds::max();
  arena::OsFile timer_, runner_lives_, lent_terminal_;
};

}  // namespace casbook::cli
