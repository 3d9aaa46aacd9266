#include "journal/pipeline.h"

#include <deque>
#include <system_error>
#include <thread>

#include <oneapi/tbb/task_arena.h>
#include <oneapi/tbb/task_group.h>

namespace casbook::journal {

void run_with_helpers(size_t threads_max, const std::function<void()>& work) {
  namespace tbb = oneapi::tbb;
  // A helper runs the arena's tasks while it waits for its own deferred task, which never runs.
  // Destroying `task` ends that wait, so it must be declared after `thread`.
  struct Helper {
    tbb::task_group group;
    std::jthread thread;
    tbb::task_handle task = group.defer([] {});
  };
  const int count =
      std::min(static_cast<int>(threads_max), tbb::this_task_arena::max_concurrency());
  tbb::task_arena shared(count, static_cast<unsigned>(count));  // no slot for oneTBB's own threads
  shared.initialize();
  const auto help = [&](Helper* helper) { shared.execute([helper] { helper->group.wait(); }); };
  std::deque<Helper> helpers;
  for (int i = 1; i < count; ++i) {
    Helper& helper = helpers.emplace_back();
    try {
      helper.thread = std::jthread(help, &helper);
    } catch (const std::system_error&) {
      break;
    }
  }
  shared.execute(work);
}

}  // namespace casbook::journal
