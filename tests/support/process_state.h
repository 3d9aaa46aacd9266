// Reads from /proc whether a process runs, sleeps or is stopped.
#pragma once

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <string>

#include "support/child_process.h"

namespace casbook::test_support {

// Returns the letter that ps shows for a process or a thread, or 0 if it does not exist.
inline char read_process_state(pid_t id) {
  std::ifstream file("/proc/" + std::to_string(id) + "/stat");
  std::string text;
  std::getline(file, text);
  const size_t end_of_name = text.rfind(") ");
  return end_of_name == text.npos ? '\0' : text[end_of_name + 2];
}

// Waits until each thread of the process, other than the caller, sleeps in the kernel. A thread
// that only waits for a processor or for a disk does not count as asleep.
[[nodiscard]] inline bool await_asleep(pid_t process = getpid()) {
  namespace fs = std::filesystem;
  const auto is_asleep = [](const fs::directory_entry& task) {
    const pid_t thread = std::stoi(task.path().filename());
    return thread == gettid() || read_process_state(thread) == 'S';
  };
  const std::string tasks = "/proc/" + std::to_string(process) + "/task";
  return await([&] { return std::all_of(fs::directory_iterator(tasks), {}, is_asleep); });
}

}  // namespace casbook::test_support
