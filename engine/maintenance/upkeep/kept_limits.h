// Finds the keys of a configuration that have no effect, because the book exists already.
#pragma once

#include <string>
#include <vector>

#include "arena/arena.h"
#include "maintenance/host/config.h"

namespace casbook::daemon {

struct KeptLimit {
  std::string key;
  std::string configured;
  std::string kept;
  std::string hint;  // what the operator can do about it
};

// Returns each configured key whose value differs from the book's. It omits a table that has grown
// beyond its configured size.
std::vector<KeptLimit> list_kept_limits(const Config& config, const arena::Mapping& book);

// Logs each of those keys as `limit_kept`.
void tell_kept_limits(const Config& config, const arena::Mapping& book);

}  // namespace casbook::daemon
