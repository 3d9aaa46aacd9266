// Lets the layers below the daemon report that they have hit a limit of the host. Both functions
// are thread-safe. By default, nothing is reported and a refused call fails at once.
#pragma once

#include <string>

namespace casbook::base {

struct HostLimits {
  // Reports the limit `name` with its cause and remedy. An empty text clears the report.
  void (*report)(const char* name, const std::string& text) = [](const char*, const std::string&) {
  };
  // Returns whether a call that was refused is to be retried after a pause.
  bool (*may_wait)() = [] { return false; };
};

}  // namespace casbook::base
