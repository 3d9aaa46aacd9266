// How a layer below the daemon reports a limit of the host that it has met. Both functions may be
// called from any thread. By default nothing is reported, and a refusal is an error at once.
#pragma once

#include <string>

namespace casbook::base {

struct HostLimits {
  // Reports the limit `name` with reason and way out; with an empty text, that it is over.
  void (*report)(const char* name, const std::string& text) = [](const char*, const std::string&) {
  };
  // Returns whether a call that was refused is to be retried after a pause.
  bool (*may_wait)() = [] { return false; };
};

}  // namespace casbook::base
