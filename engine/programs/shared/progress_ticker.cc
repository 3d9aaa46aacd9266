#include "shared/progress_ticker.h"

#include <chrono>
#include <condition_variable>
#include <csignal>
#include <fstream>
#include <mutex>
#include <system_error>

#include <unistd.h>

#include "base/assert.h"
#include "shared/output.h"

namespace casbook::cli {

namespace {

ProgressTicker* current_ticker = nullptr;

// Returns a text such as ", 340 MiB read", or an empty one if there is nothing worth showing.
std::string describe_transfers() {
  std::string text;
  std::ifstream counters("/proc/self/io");
  std::string name;
  for (uint64_t bytes = 0; counters >> name >> bytes;)
    if (bytes >> 20 != 0 && (name == "rchar:" || name == "wchar:"))
      text +=
          ", " + std::to_string(bytes >> 20) + (name == "rchar:" ? " MiB read" : " MiB written");
  return text;
}

bool is_background_job() {
  const pid_t foreground = tcgetpgrp(STDERR_FILENO);
  return foreground > 0 && foreground != getpgrp();
}

void tick_until_stopped(const std::stop_token& stop, const std::string& task) {
  std::mutex mutex;
  std::condition_variable_any never;
  std::unique_lock lock(mutex);
  const auto start = std::chrono::steady_clock::now();
  for (int seconds = 1;; ++seconds) {
    never.wait_until(lock, stop, start + std::chrono::seconds(seconds), [] { return false; });
    if (stop.stop_requested()) return;
    if (!is_background_job())
      print_idle_progress(task + ": " + std::to_string(seconds) + " s" + describe_transfers());
  }
}

}  // namespace

ProgressTicker::ProgressTicker(std::string task) {
  CASBOOK_ASSERT(!current_ticker);
  current_ticker = this;
  if (!isatty(STDERR_FILENO)) return;
  // The thread takes no signals, because a command may block them and read them from a descriptor.
  sigset_t all{};
  sigset_t former{};
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &former);
  try {
    thread_ = std::jthread(tick_until_stopped, std::move(task));
  } catch (const std::system_error&) {  // The command also works without the thread.
  }
  pthread_sigmask(SIG_SETMASK, &former, nullptr);
}

ProgressTicker::~ProgressTicker() {
  end();
  current_ticker = nullptr;
}

void ProgressTicker::end() {
  if (current_ticker) current_ticker->thread_ = {};
  print_progress("");
}

}  // namespace casbook::cli
