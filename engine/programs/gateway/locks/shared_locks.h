// The shared locks and permits of CASBOOK.LOCK. Each holder has a share of the engine's shared
// lease, which is detached, and which the owner's hash identifies. An entry with an ID has a share
// of its own, because a share can remember only its last request.
#pragma once

#include "gateway/commands/call.h"

namespace casbook::gateway {

struct LockClaim {
  Call& call;
  std::string_view key = call.words[1];
  std::string_view owner = call.words[2];
  std::optional<std::chrono::milliseconds> ttl{};
  std::chrono::milliseconds wait{};
  uint32_t permits = 1;
  std::string_view entry{};  // empty if the request has no entry ID
  std::optional<lease::Arrival> ticket{};
  std::string_view token{};
  bool ends_attempts = false;
};

// Returns true if the request names this token, or none.
bool is_claimed_token(const LockClaim& claim, Position token);

// These answer as the commands do. Precondition: the user has the right over the key.
Result<void> try_share(const LockClaim& claim, bool is_first);
Result<void> release_share(const LockClaim& claim);
Result<void> renew_share(const LockClaim& claim);

}  // namespace casbook::gateway
