// Starts a daemon's threads with a name, blocked signals and a scheduling class. If a thread cannot
// be created, the daemon reports `thread_refused` until a later attempt succeeds.
#pragma once

#include <functional>
#include <thread>
#include <vector>

#include <casbook/result.h>

namespace casbook::daemon {

// Callers wait for an `answers` thread. A `work` thread never preempts a running thread, and a
// `background` thread has a lower priority than payments and the journal.
enum class Haste { answers, work, background };

struct ThreadPlan {
  const char* name;  // a static string of up to 15 bytes, shown by top and perf
  Haste haste;
  std::function<void()> body;
};

// Starts a thread. Fails with io_error at a limit, which is worth retrying, or with no_permission.
Result<std::thread> try_start_thread(ThreadPlan plan);

// Starts all threads or none. No body runs until all exist, so a node never leads with some
// missing. At a limit it retries until the daemon is told to stop. Fails like try_start_thread().
Result<std::vector<std::thread>> start_threads(const std::vector<ThreadPlan>& plans);

}  // namespace casbook::daemon
