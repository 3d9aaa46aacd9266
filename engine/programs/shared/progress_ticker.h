// Shows on a terminal that a long command is still working, and how much it has read and written.
#pragma once

#include <string>
#include <thread>

namespace casbook::cli {

// After the first second, a thread draws a line on standard error whenever the command itself
// prints nothing. It does nothing unless standard error is a terminal. At most one may exist.
class ProgressTicker {
 public:
  explicit ProgressTicker(std::string task);
  ~ProgressTicker();
  ProgressTicker(const ProgressTicker&) = delete;
  ProgressTicker& operator=(const ProgressTicker&) = delete;

  // Ends the ticker that exists, if any, for a command that now runs until it is stopped.
  static void end();

 private:
  std::jthread thread_;
};

}  // namespace casbook::cli
