#include "cli/lease_job.h"

#include <cerrno>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/timerfd.h>
#include <sys/wait.h>

#include "cli/output.h"

namespace casbook::cli {

namespace {

constexpr int kJobNotStarted = 125, kJobNotExecutable = 126, kJobNotFound = 127,
              kJobSignalled = 128;

timespec job_timespec(std::chrono::nanoseconds time) {
  return {time.count() / 1'000'000'000, time.count() % 1'000'000'000};
}

bool open_job_pipe(arena::OsFile& read_end, arena::OsFile& write_end) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return false;
  read_end = arena::OsFile(ends[0]), write_end = arena::OsFile(ends[1]);
  return true;
}

}  // namespace

std::chrono::nanoseconds LeaseJob::now() {
  timespec time{};
  clock_gettime(CLOCK_BOOTTIME, &time);
  return std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec);
}

Result<void> LeaseJob::start(std::vector<std::string> command, std::chrono::nanoseconds deadline) {
  ::signal(SIGCHLD, SIG_DFL);  // if it is ignored, the kernel drops the exit code
  sigemptyset(&awaited_);
  for (const int signal : {SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGALRM,
                           SIGWINCH, SIGCONT, SIGTSTP, SIGTTIN, SIGTTOU})
    sigaddset(&awaited_, signal);
  sigprocmask(SIG_BLOCK, &awaited_, &mask_before_);
  arena::OsFile gate, gate_opener, runner_lives;
  timer_ = arena::OsFile(timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC));
  if (!timer_.is_open() || !open_job_pipe(gate, gate_opener))
    return arena::os_error(errno, "prepare", command[0]);
  move_deadline(deadline);
  const pid_t runner = getpid();
  child_ = fork();
  if (child_ == 0) {
    gate_opener.close();
    run_child(command, runner, gate.fd());
  }
  if (child_ < 0 || setpgid(child_, child_) != 0 || !open_job_pipe(runner_lives, runner_lives_))
    return arena::os_error(errno, "start", command[0]);
  guard_ = fork();
  if (guard_ == 0) {
    runner_lives_.close();
    run_guard(runner_lives.fd(), gate_opener.fd());
  }
  if (guard_ < 0) return arena::os_error(errno, "start a guard for", command[0]);
  return {};
}

void LeaseJob::run_child(std::vector<std::string>& command, pid_t runner, int gate) const {
  char is_guarded = 0;
  if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != runner ||
      read(gate, &is_guarded, 1) != 1)
    _exit(kJobNotStarted);
  for (const int ignored_by_main : {SIGPIPE, SIGXFSZ}) ::signal(ignored_by_main, SIG_DFL);
  sigprocmask(SIG_SETMASK, &mask_before_, nullptr);
  std::vector<char*> words(command.size() + 1);
  for (size_t i = 0; i < command.size(); ++i) words[i] = command[i].data();
  execvp(words[0], words.data());
  const int failure = errno;
  print_error(command[0] + ": " + std::strerror(failure));
  _exit(failure == ENOENT ? kJobNotFound : kJobNotExecutable);
}

void LeaseJob::run_guard(int runner_lives, int gate) const {
  sigset_t all;
  sigfillset(&all);
  sigprocmask(SIG_SETMASK, &all, nullptr);
  prctl(PR_SET_NAME, "lease-guard");  // so that a kill of the runner by its name spares it
  if (setpgid(0, child_) != 0) _exit(1);
  pollfd causes[] = {{runner_lives, POLLIN, 0}, {timer_.fd(), POLLIN, 0}};
  if (now() < deadline_ && write(gate, "", 1) == 1)
    while (poll(causes, std::size(causes), -1) < 0 && errno == EINTR) {
    }
  send(SIGKILL);
  _exit(1);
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

void LeaseJob::send(int signal) const {
  if (child_ > 0) kill(-child_, signal);
}

// The group gets the terminal only when it needs it, so a pager behind the runner keeps it. ^Z
// suspends nothing: the lease would be held for a job that stands still.
void LeaseJob::handle_stop(int signal) {
  if (signal == SIGSTOP) return;
  if (signal != SIGTSTP) {
    arena::OsFile terminal(open("/dev/tty", O_RDWR | O_CLOEXEC));
    if (tcgetpgrp(terminal.fd()) != getpgrp() || tcsetpgrp(terminal.fd(), child_) != 0) return;
    lent_terminal_ = std::move(terminal);
  }
  send(SIGCONT);
}

std::optional<int> LeaseJob::wait(std::chrono::nanoseconds at_most) {
  const timespec timeout = job_timespec(at_most);
  const int signal = sigtimedwait(&awaited_, nullptr, &timeout);
  const bool is_own =
      signal == SIGCHLD || signal == SIGTSTP || signal == SIGTTIN || signal == SIGTTOU;
  if (signal > 0 && !is_own) send(signal);
  siginfo_t change{};
  waitid(P_PID, static_cast<id_t>(child_), &change, WEXITED | WSTOPPED | WNOHANG | WNOWAIT);
  if (change.si_pid == 0) return std::nullopt;
  if (change.si_code == CLD_EXITED) return change.si_status;
  if (change.si_code != CLD_STOPPED) return kJobSignalled + change.si_status;
  handle_stop(change.si_status);
  return std::nullopt;
}

void LeaseJob::await_stragglers() const {
  const auto until = now() + std::chrono::milliseconds(100);
  std::error_code failure;
  for (std::filesystem::directory_iterator entry("/proc", failure), end; entry != end;
       entry.increment(failure)) {
    const auto pid = static_cast<pid_t>(std::strtol(entry->path().filename().c_str(), nullptr, 10));
    if (pid <= 0 || pid == child_ || pid == guard_) continue;
    while (getpgid(pid) == child_ && now() < until) poll(nullptr, 0, 2);
  }
}

void LeaseJob::end() {
  send(SIGKILL);
  if (lent_terminal_.is_open()) tcsetpgrp(lent_terminal_.fd(), getpgrp());
  lent_terminal_.close();
  for (const pid_t process : {std::exchange(guard_, -1), std::exchange(child_, -1)})
    if (process > 0 && kill(process, SIGKILL) == 0) waitpid(process, nullptr, 0);
}

}  // namespace casbook::cli
