#include "maintenance/host/threads.h"

#include <future>
#include <system_error>

#include <sched.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/error.h"
#include "maintenance/host/stop_signal.h"
#include "maintenance/host/troubles.h"

namespace casbook::daemon {

namespace {

constexpr size_t kThreadNameBytesMax = 15;

// Mirrors the kernel's struct sched_attr, which the C library does not declare.
struct SchedulingAttributes {
  uint32_t size, policy;
  uint64_t flags;
  int32_t nice;
  uint32_t priority;
  uint64_t runtime_ns, deadline_ns, period_ns;
};

// Requests short time slices, so that the thread is scheduled promptly on busy processors. Kernels
// before 6.12 ignore the slice. A background thread only gets a lower priority.
void ask_for_short_slices(Haste haste) {
  constexpr int kBackgroundNice = 10;  // on Linux this affects only the calling thread
  if (haste == Haste::background) return (void)setpriority(PRIO_PROCESS, 0, kBackgroundNice);
  constexpr uint64_t kSliceNs = 100'000;
  const SchedulingAttributes wanted{
      .size = sizeof wanted,
      .policy = haste == Haste::answers ? uint32_t{SCHED_OTHER} : uint32_t{SCHED_BATCH},
      .flags = 0,
      .nice = getpriority(PRIO_PROCESS, 0),
      .priority = 0,
      .runtime_ns = kSliceNs,
      .deadline_ns = 0,
      .period_ns = 0};
  (void)syscall(SYS_sched_setattr, 0, &wanted, 0);
}

}  // namespace

Result<std::thread> try_start_thread(ThreadPlan plan) {
  const char* const name = plan.name;
  CASBOOK_ASSERT(std::string_view(name).size() <= kThreadNameBytesMax && plan.body);
  std::thread thread;
  try {
    thread = std::thread([plan = std::move(plan)] {
      sigset_t all;
      sigfillset(&all);
      pthread_sigmask(SIG_BLOCK, &all, nullptr);
      (void)pthread_setname_np(pthread_self(), plan.name);
      ask_for_short_slices(plan.haste);
      plan.body();
    });
  } catch (const std::system_error& refusal) {
    const bool is_limit = refusal.code() == std::errc::resource_unavailable_try_again;
    const std::string text =
        std::string("cannot start the thread ") + name + " (" + refusal.code().message() +
        (is_limit
             ? "). The daemon will retry. Raise the limit on tasks (ulimit -u, TasksMax=, docker "
               "--pids-limit) or on address space (ulimit -v)"
             : "). Allow clone and clone3 in the seccomp profile");
    raise_trouble({.name = "thread_refused", .subject = name, .text = text});
    return base::error_of(is_limit ? Code::io_error : Code::no_permission, text);
  }
  clear_trouble("thread_refused", name);
  return thread;
}

Result<std::vector<std::thread>> start_threads(const std::vector<ThreadPlan>& plans) {
  std::promise<bool> verdict;
  const std::shared_future<bool> are_all_there = verdict.get_future().share();
  std::vector<std::thread> threads;
  // Retries until the operator raises the limit or stops the daemon.
  while (threads.size() < plans.size()) {
    ThreadPlan plan = plans[threads.size()];
    plan.body = [are_all_there, body = plan.body] {
      if (are_all_there.get()) body();
    };
    auto started = try_start_thread(std::move(plan));
    if (started) {
      threads.push_back(std::move(*started));
    } else if (started.error().code == Code::io_error && !StopSignal::is_asked()) {
      std::this_thread::sleep_for(std::chrono::milliseconds(50));
    } else {
      verdict.set_value(false);
      for (std::thread& thread : threads) thread.join();
      return started.error();
    }
  }
  verdict.set_value(true);
  return threads;
}

}  // namespace casbook::daemon
