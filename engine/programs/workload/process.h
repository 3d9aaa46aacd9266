// Child processes that a supervisor can stop and kill, and the memory that they share with it.
#pragma once

#include <cstdio>
#include <cstdlib>
#include <functional>
#include <utility>

#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/shared_array.h"

namespace casbook::workload {

inline int64_t monotonic_ns() {
  timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return t.tv_sec * int64_t{1'000'000'000} + t.tv_nsec;
}

inline void sleep_us(int64_t us) {
  const timespec t{.tv_sec = us / 1'000'000, .tv_nsec = us % 1'000'000 * 1000};
  nanosleep(&t, nullptr);
}

// Polls every 0.2 ms for at most `seconds`. The default is generous to allow for busy machines.
inline bool await(const std::function<bool()>& condition, int seconds = 20) {
  const int64_t end_ns = monotonic_ns() + seconds * int64_t{1'000'000'000};
  while (!condition()) {
    if (monotonic_ns() > end_ns) return false;
    sleep_us(200);
  }
  return true;
}

// A zeroed T that children forked later share.
template <class T>
class Shared {
 public:
  Shared() { new (&memory_[0]) T; }  // no initialiser: the pages are zero
  T* operator->() const { return &memory_[0]; }
  T& operator*() const { return memory_[0]; }

 private:
  base::SharedArray<T> memory_{1};
};

// In a child: a failed expectation ends it with exit status 1, which `Child::succeeded` reports.
inline void require(bool condition, const char* what) {
  if (condition) return;
  std::fprintf(stderr, "child %d: %s\n", getpid(), what);
  _exit(1);
}

// Ignores an invalid pid, which kill() would take for a process group or for all processes.
inline void signal_process(pid_t pid, int number) {
  if (pid > 1) ::kill(pid, number);
}

// Call this first in a child. It ends the child if the forking thread dies, or has already died.
inline void die_with(pid_t parent) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(1);
}

class Child {
 public:
  // Runs `body` in a child, which then exits with 0. The child dies with the thread that forked it.
  // If the fork fails, the child counts as ended, with neither an exit status nor a signal.
  explicit Child(const std::function<void()>& body) {
    const pid_t parent = getpid();
    pid_ = fork();
    if (pid_ < 0) std::perror("fork");
    if (pid_ != 0) return;
    die_with(parent);
    body();
    _exit(0);
  }
  ~Child() { kill_and_wait(); }
  Child(Child&& other) noexcept
      : pid_(std::exchange(other.pid_, -1)), status_(std::exchange(other.status_, -1)) {}
  Child& operator=(Child&& other) noexcept {
    std::swap(pid_, other.pid_);
    std::swap(status_, other.status_);
    return *this;
  }

  pid_t pid() const { return pid_; }
  void signal(int number) const { signal_process(pid_, number); }
  void kill_and_wait() {
    if (pid_ < 0) return;
    signal(SIGKILL);
    wait();
  }
  int wait() {
    if (pid_ >= 0) waitpid(std::exchange(pid_, -1), &status_, 0);
    return status_;
  }
  bool has_ended() {
    if (pid_ < 0) return true;
    if (waitpid(pid_, &status_, WNOHANG) != pid_) return false;
    pid_ = -1;
    return true;
  }
  // Waits until the child is stopped by a signal. Returns false if it ended instead.
  bool await_stopped() {
    int status = 0;
    if (waitpid(pid_, &status, WUNTRACED) != pid_) return false;
    if (WIFSTOPPED(status)) return true;
    pid_ = -1;
    status_ = status;
    return false;
  }
  bool succeeded() { return WIFEXITED(wait()) && WEXITSTATUS(status_) == 0; }
  bool was_killed_by(int number) { return WIFSIGNALED(wait()) && WTERMSIG(status_) == number; }

 private:
  pid_t pid_ = -1;
  int status_ = -1;
};

[[noreturn]] inline void sleep_forever() {
  for (;;) pause();
}

}  // namespace casbook::workload
