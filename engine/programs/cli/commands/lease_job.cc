#include "cli/commands/lease_job.h"

#include <cerrno>

#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/wait.h>

#include "base/assert.h"
#include "cli/descendants.h"
#include "cli/lease_guard.h"

namespace casbook::cli {

namespace {

timespec job_timespec(std::chrono::nanoseconds time) {
  return {time.count() / 1'000'000'000, time.count() % 1'000'000'000};
}

std::vector<pid_t> list_inherited() {
  std::vector<pid_t> pids;
  if (siginfo_t any{}; waitid(P_ALL, 0, &any, WEXITED | WNOHANG | WNOWAIT) != 0) return pids;
  for (const Descendant& process : list_descendants()) pids.push_back(process.pid);
  return pids;
}

}  // namespace

std::chrono::nanoseconds LeaseJob::now() {
  timespec time{};
  clock_gettime(CLOCK_BOOTTIME, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

Result<void> LeaseJob::start(std::vector<std::string> command, std::chrono::nanoseconds deadline) {
  ::signal(SIGCHLD, SIG_DFL);  // if it is ignored, the kernel drops the exit code
  GuardSetting setting{.command = std::move(command)};
  sigemptyset(&setting.forwarded);
  for (const int signal :
       {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGALRM, SIGWINCH, SIGCONT})
    sigaddset(&setting.forwarded, signal);
  awaited_ = setting.forwarded;
  for (const int signal : {SIGCHLD, SIGTSTP, SIGTTIN, SIGTTOU}) sigaddset(&awaited_, signal);
  sigprocmask(SIG_BLOCK, &awaited_, &setting.command_mask);
  inherited_ = list_inherited();
  timer_ = arena::OsFile(timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC));
  int ends[2];
  // Become a subreaper too, to inherit the job's processes if the guard is killed.
  if (!timer_.is_open() || prctl(PR_SET_CHILD_SUBREAPER, 1) != 0 ||
      socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return arena::os_error(errno, "prepare", setting.command[0]);
  const arena::OsFile guards_end(ends[0]);
  orders_ = arena::OsFile(ends[1]);
  setting.orders = guards_end.fd();
  setting.timer = timer_.fd();
  move_deadline(deadline);
  guard_ = fork();
  if (guard_ == 0) {
    orders_.close();
    run_lease_guard(std::move(setting));
  }
  if (guard_ < 0) return arena::os_error(errno, "start", setting.command[0]);
  return {};
}

bool LeaseJob::move_deadline(std::chrono::nanoseconds deadline) {
  if (now() >= deadline_) return false;
  // A time of 0 would disarm it.
  const itimerspec timer{{}, job_timespec(std::max(deadline, std::chrono::nanoseconds(1)))};
  timerfd_settime(timer_.fd(), TFD_TIMER_ABSTIME, &timer, nullptr);
  if (now() >= deadline_) return false;  // the guard may have seen it run out
  deadline_ = deadline;
  return true;
}

void LeaseJob::terminate() const {
  if (orders_.is_open()) (void)send(orders_.fd(), "", 1, MSG_NOSIGNAL);
}

void LeaseJob::kill() {
  orders_.close();
  if (guard_ > 0) ::kill(guard_, SIGCONT);  // in case it was stopped
}

std::optional<int> LeaseJob::reap_guard(int options) {
  int status = 0;
  if (waitpid(guard_, &status, options) != guard_) return std::nullopt;
  guard_ = -1;
  if (WIFEXITED(status)) return WEXITSTATUS(status);
  kill_descendants(inherited_);
  return kJobSignalled + WTERMSIG(status);
}

std::optional<int> LeaseJob::wait(std::chrono::nanoseconds at_most) {
  CASBOOK_ASSERT(guard_ > 0);
  const timespec timeout = job_timespec(at_most);
  const int signal = sigtimedwait(&awaited_, nullptr, &timeout);
  const bool is_own =
      signal == SIGCHLD || signal == SIGTSTP || signal == SIGTTIN || signal == SIGTTOU;
  if (signal > 0 && !is_own) ::kill(guard_, signal);
  return reap_guard(WNOHANG);
}

void LeaseJob::end() {
  kill();
  if (guard_ > 0) reap_guard(0);
}

}  // namespace casbook::cli
