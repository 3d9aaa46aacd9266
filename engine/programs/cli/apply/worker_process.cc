#include "cli/apply/worker_process.h"

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/stop_signals.h"

namespace casbook::cli {

namespace {

pid_t fork_worker(const files::ApplySetting& setting) {
  const pid_t parent = getpid();
  if (const pid_t pid = fork(); pid != 0) return pid;
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(1);  // The parent died before that call.
  const auto done = files::run_apply_worker(setting);
  if (!done) setting.board.flags().failure.store_relaxed(static_cast<uint64_t>(done.error().code));
  _exit(done ? 0 : 1);
}

// Returns whether a signal has ended the worker.
bool await_worker(pid_t pid, const files::ApplySetting& setting, StopSignals& signals) {
  using std::chrono::steady_clock;
  constexpr std::chrono::seconds kStopPatience{2};
  files::ApplyBoard::Flags& flags = setting.board.flags();
  auto deadline = steady_clock::time_point::max();
  int status = 0;
  while (waitpid(pid, &status, WNOHANG) == 0) {
    files::show_progress("paying", flags.offset.load_relaxed(), setting.plan.steps.bytes());
    if (signals.wait(std::chrono::milliseconds(100)) == StopSignals::Woken::stop) {
      deadline = steady_clock::now() +
                 (flags.stopping.load_relaxed() == 0 ? kStopPatience : std::chrono::seconds());
      flags.stopping.store_relaxed(1);
    }
    if (steady_clock::now() >= deadline) kill(pid, SIGKILL);
  }
  return WIFSIGNALED(status);
}

}  // namespace

WorkerReport run_worker_process(const files::ApplySetting& setting) {
  constexpr uint32_t kFruitlessDeathsMax = 5;
  files::ApplyBoard::Flags& flags = setting.board.flags();
  WorkerReport report;
  StopSignals signals;
  const auto start = std::chrono::steady_clock::now();
  for (uint32_t fruitless_deaths = 0; !report.is_given_up;) {
    const uint64_t answered = setting.board.progress().steps;
    const pid_t pid = fork_worker(setting);
    if (pid < 0) flags.failure.store_relaxed(static_cast<uint64_t>(Code::io_error));
    if (pid < 0 || !await_worker(pid, setting, signals) || flags.stopping.load_relaxed() != 0)
      break;
    ++report.killed;
    flags.has_sent.store_relaxed(1);  // It may have.
    fruitless_deaths = setting.board.progress().steps == answered ? fruitless_deaths + 1 : 0;
    report.is_given_up = fruitless_deaths == kFruitlessDeathsMax;
  }
  report.progress = setting.board.progress();
  report.failure = static_cast<Code>(flags.failure.load_relaxed());
  report.has_lost_leader = flags.lost_leader.load_relaxed() != 0;
  report.duration = std::chrono::steady_clock::now() - start;
  return report;
}

}  // namespace casbook::cli
