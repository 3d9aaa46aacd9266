#include "cli/lease_guard.h"

#include <cerrno>
#include <chrono>
#include <cstring>
#include <optional>

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>

#include "arena/os_file.h"
#include "cli/descendants.h"
#include "shared/output.h"

namespace casbook::cli {

namespace {

constexpr int kJobNotStarted = 125, kJobNotExecutable = 126, kJobNotFound = 127;
// What the command leaves behind, such as the `tee` of its log, has this long to end by itself.
constexpr std::chrono::milliseconds kStragglerTime{100};

class LeaseGuard {
 public:
  explicit LeaseGuard(GuardOptions setting) : setting_(std::move(setting)) {}

  int run() {
    if (!start()) {
      print_error("cannot start " + setting_.command[0] + ": " + std::strerror(errno));
      return kJobNotStarted;
    }
    if (command_ < 0) return kJobNotStarted;
    watch();
    kill(-command_, SIGKILL);
    signal_outside_group(SIGKILL);
    // If the command has become another user, this waits until it ends by itself.
    if (int status = 0; !exit_code_ && waitpid(command_, &status, 0) == command_) note_end(status);
    kill_descendants();
    if (lent_terminal_.is_open() && tcgetpgrp(lent_terminal_.fd()) == command_)
      tcsetpgrp(lent_terminal_.fd(), runner_group_);
    return exit_code_.value_or(kJobSignalled + SIGKILL);
  }

 private:
  // Returns false if a system call fails. Starts no command if its time is already over.
  bool start() {
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, nullptr);
    sigset_t awaited = setting_.forwarded;
    sigaddset(&awaited, SIGCHLD);
    signals_ = arena::OsFile(signalfd(-1, &awaited, SFD_CLOEXEC));
    // With a name and a group of its own, it survives a kill of the runner's name or group.
    prctl(PR_SET_NAME, "lease-guard");
    if (!signals_.is_open() || setpgid(0, 0) != 0 || prctl(PR_SET_CHILD_SUBREAPER, 1) != 0)
      return false;
    pollfd causes[] = {{setting_.orders, POLLIN, 0}, {setting_.timer, POLLIN, 0}};
    if (poll(causes, std::size(causes), 0) > 0) return true;
    const pid_t guard = getpid();
    command_ = fork();
    if (command_ == 0) run_command(guard);
    if (command_ < 0) return false;
    setpgid(command_, command_);  // both do it, so the group exists whichever runs first
    return true;
  }

  [[noreturn]] void run_command(pid_t guard) {
    if (setpgid(0, 0) != 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != guard)
      _exit(kJobNotStarted);
    for (const int ignored_by_main : {SIGPIPE, SIGXFSZ}) ::signal(ignored_by_main, SIG_DFL);
    sigprocmask(SIG_SETMASK, &setting_.command_mask, nullptr);
    std::vector<char*> words(setting_.command.size() + 1);
    for (size_t i = 0; i < setting_.command.size(); ++i) words[i] = setting_.command[i].data();
    execvp(words[0], words.data());
    const int failure = errno;
    print_error(setting_.command[0] + ": " + std::strerror(failure));
    _exit(failure == ENOENT ? kJobNotFound : kJobNotExecutable);
  }

  // Returns when all that is left has to be killed.
  void watch() {
    using Clock = std::chrono::steady_clock;
    std::optional<Clock::time_point> stragglers_until;
    while (reap()) {
      int timeout_ms = -1;
      if (exit_code_) {
        if (!stragglers_until) stragglers_until = Clock::now() + kStragglerTime;
        const auto left = *stragglers_until - Clock::now();
        timeout_ms = static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(left).count());
        if (is_terminated_ || timeout_ms <= 0) return;
      }
      pollfd causes[] = {
          {setting_.timer, POLLIN, 0}, {setting_.orders, POLLIN, 0}, {signals_.fd(), POLLIN, 0}};
      if (poll(causes, std::size(causes), timeout_ms) < 0 && errno != EINTR) return;
      if (causes[0].revents != 0) return;
      if (causes[1].revents != 0) {
        if (char order = 0; read(setting_.orders, &order, 1) != 1) return;
        is_terminated_ = true;
        kill(-command_, SIGTERM);
        signal_outside_group(SIGTERM);
      }
      if (causes[2].revents != 0) forward_signal();
    }
  }

  // Returns false if no descendant is left.
  bool reap() {
    int status = 0;
    pid_t changed = 0;
    while ((changed = waitpid(-1, &status, WNOHANG | WUNTRACED)) > 0) {
      if (changed != command_ || exit_code_) continue;
      if (WIFSTOPPED(status))
        handle_stop(WSTOPSIG(status));
      else
        note_end(status);
    }
    return changed == 0;
  }

  void note_end(int status) {
    exit_code_ = WIFEXITED(status) ? WEXITSTATUS(status) : kJobSignalled + WTERMSIG(status);
  }

  void forward_signal() const {
    signalfd_siginfo info{};
    if (read(signals_.fd(), &info, sizeof info) == sizeof info && info.ssi_signo != SIGCHLD)
      kill(-command_, static_cast<int>(info.ssi_signo));
  }

  void signal_outside_group(int signal) const {
    if (siginfo_t child{}; waitid(P_ALL, 0, &child, WEXITED | WNOHANG | WNOWAIT) != 0) return;
    for (const Descendant& process : list_descendants())
      if (process.group != command_) kill(process.pid, signal);
  }

  // The group gets the terminal only when it needs it, so a pager after the runner keeps it. ^Z
  // suspends nothing: the lease would be held for a job that stands still.
  void handle_stop(int signal) {
    if (signal == SIGSTOP) return;
    if (signal != SIGTSTP) {
      arena::OsFile terminal(open("/dev/tty", O_RDWR | O_CLOEXEC));
      if (tcgetpgrp(terminal.fd()) != runner_group_ || tcsetpgrp(terminal.fd(), command_) != 0)
        return;
      lent_terminal_ = std::move(terminal);
    }
    kill(-command_, SIGCONT);
  }

  GuardOptions setting_;
  const pid_t runner_group_ = getpgrp();
  pid_t command_ = -1;
  std::optional<int> exit_code_;
  bool is_terminated_ = false;
  arena::OsFile signals_, lent_terminal_;
};

}  // namespace

void run_lease_guard(GuardOptions setting) { _exit(LeaseGuard(std::move(setting)).run()); }

}  // namespace casbook::cli
