// Starts the threads of a daemon: named, without signals, scheduled by their haste. A thread that
// the system refuses is the trouble `thread_refused` until it is had; nothing here throws.
#pragma once

#include <functional>
#include <thread>
#include <vector>

#include <casbook/result.h>

namespace casbook::daemon {

// answers: a caller waits for each thing it does. work: it lets those go first, and never takes the
// processor from one that runs. background: payments and the journal come first.
enum class Haste { answers, work, background };

struct ThreadPlan {
  const char* name;  // static, up to 15 bytes: top and perf show it
  Haste haste;
  std::function<void()> body;
};

// Starts a thread, or answers io_error (a limit: try again later) or no_permission.
Result<std::thread> try_start_thread(ThreadPlan plan);

// Starts all or none: no body runs before all threads exist, so a node never leads with half of
// them. Waits out a limit until the daemon is told to stop; errors as try_start_thread().
Result<std::vector<std::thread>> start_threads(const std::vector<ThreadPlan>& plans);

}  // namespace casbook::daemon
