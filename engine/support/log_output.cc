#include "support/log_output.h"

#include <algorithm>
#include <cerrno>
#include <climits>
#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <mutex>
#include <string>
#include <system_error>
#include <thread>
#include <utility>

#include <poll.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/assert.h"

namespace casbook::daemon {

namespace {

constexpr size_t kLogBacklogBytesMax = 1 << 20;
constexpr std::chrono::seconds kLogExitWait{1};

bool is_log_a_file() {
  struct stat status{};
  return fstat(STDERR_FILENO, &status) == 0 && S_ISREG(status.st_mode);
}

bool await_log_reader(int timeout_ms) {
  pollfd output{STDERR_FILENO, POLLOUT, 0};
  return poll(&output, 1, timeout_ms) > 0;
}

// Returns what is left to write, which is nothing after a failure. It does not set O_NONBLOCK,
// because other processes share that flag.
std::string_view write_what_fits(std::string_view text) {
  const iovec piece{const_cast<char*>(text.data()), text.size()};
  ssize_t bytes = pwritev2(STDERR_FILENO, &piece, 1, -1, RWF_NOWAIT);
  if (bytes < 0 && errno != EAGAIN) {
    // Terminals lack RWF_NOWAIT, and so do the pipes of older kernels.
    if (!await_log_reader(0)) return text;
    bytes = write(STDERR_FILENO, text.data(), std::min<size_t>(text.size(), PIPE_BUF));
  }
  if (bytes >= 0) return text.substr(static_cast<size_t>(bytes));
  return errno == EAGAIN || errno == EINTR ? text : std::string_view();
}

class LogBacklog {
 public:
  // It is never destroyed, because its thread may outlive main().
  static LogBacklog& get() {
    static auto* const backlog = new LogBacklog;
    return *backlog;
  }

  void write(std::string_view line, void (*report_loss)(uint64_t)) {
    const std::lock_guard lock(mutex_);
    if (lines_.empty()) line = write_what_fits(line);
    if (line.empty()) return;
    if (bytes_ < kLogBacklogBytesMax)
      bytes_ += lines_.emplace_back(line).size();
    else
      ++dropped_count_;
    if (!is_draining_) is_draining_ = try_start_draining(report_loss);
  }

 private:
  // After a failure, the next line tries again.
  bool try_start_draining(void (*report_loss)(uint64_t)) {
    [[maybe_unused]] static const int registered = std::atexit([] { get().await_end(); });
    try {
      std::thread(&LogBacklog::drain, this, report_loss).detach();
      return true;
    } catch (const std::system_error&) {
      return false;
    }
  }

  // Progress depends on the reader, and no other thread waits for it.
  void drain(void (*report_loss)(uint64_t)) {
    std::unique_lock lock(mutex_);
    while (!lines_.empty()) {
      std::string_view rest = lines_.front();
      lock.unlock();
      for (; !rest.empty(); rest = write_what_fits(rest)) await_log_reader(-1);
      lock.lock();
      bytes_ -= lines_.front().size();
      lines_.pop_front();
      if (!lines_.empty() || dropped_count_ == 0 || has_exited_) continue;
      const uint64_t count = std::exchange(dropped_count_, 0);
      lock.unlock();
      report_loss(count);
      lock.lock();
    }
    is_draining_ = false;
    drained_.notify_all();
  }

  void await_end() {
    std::unique_lock lock(mutex_);
    drained_.wait_for(lock, kLogExitWait, [this] { return !is_draining_; });
    has_exited_ = true;
  }

  std::mutex mutex_;
  std::condition_variable drained_;
  std::deque<std::string> lines_;
  size_t bytes_ = 0;
  uint64_t dropped_count_ = 0;
  bool is_draining_ = false;
  bool has_exited_ = false;  // The event log may have been destroyed.
};

}  // namespace

void write_log_line(std::string_view line, void (*report_loss)(uint64_t count)) {
  CASBOOK_ASSERT(line.ends_with('\n') && report_loss);
  if (!is_log_a_file()) return LogBacklog::get().write(line, report_loss);
  std::fwrite(line.data(), 1, line.size(), stderr);
  std::fflush(stderr);
}

}  // namespace casbook::daemon
