// The lock services side by side, as Markdown. All return false if a row of casbook's failed.
#pragma once

#include <string>
#include <vector>

#include "served/place.h"

namespace casbook::locks {

struct Choice {
  bool is_tiny = false;
  std::vector<std::string> only{};  // services whose name begins so
};

// Acquire and release, lines of 1, 10 and 1,000 waiters, and the grant after a holder's death.
bool print_speeds(const Choice& choice, const bench::Place& place);
// Hand-overs a second and the longest wait among 16 processes, for the client, ZooKeeper and etcd.
bool print_contention(const Choice& choice, const bench::Place& place);
// Kills the holder of a lock with such lines: alone, and with the front half of the line.
bool print_deaths(const Choice& choice, const bench::Place& place);

}  // namespace casbook::locks
