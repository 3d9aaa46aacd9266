// The quotas on requests and connections, which each gateway enforces by itself.
#pragma once

#include <map>
#include <string>

#include "gateway/commands/client.h"
#include "gateway/protocol/words.h"

namespace casbook::gateway {

// Spaces out each user's requests. A request reserves its start time, and a connection has at most
// one reservation, so the connections of a user take turns and none of them starves.
class RateLimiter {
 public:
  // Returns when the request may start, which may have passed. Precondition: the user has a rate.
  uint64_t reserve_start_ms(const User& user, Words request, uint64_t now_ms);

 private:
  struct Schedule {
    uint32_t rate = 0;
    uint64_t free_ns = 0;  // when the requests so far are paid off
  };

  std::map<std::string, Schedule> schedules_;  // by name, so that a reload grants no new burst
};

enum class Holding { locks, holds };

// What this gateway knows of one user's locks or open holds (holdings.h).
struct HoldingEstimate {
  uint64_t held = 0;     // the last count, plus all claims since it was ordered
  uint64_t claimed = 0;  // all claims so far
  uint64_t valid_until_ms = 0;
};

// Returns whether `user` has all the connections that it may have, not counting `newcomer`.
bool lacks_connection(const std::map<uint64_t, Client*>& clients, const User& user,
                      const Client& newcomer);
Error too_many_connections();

}  // namespace casbook::gateway
