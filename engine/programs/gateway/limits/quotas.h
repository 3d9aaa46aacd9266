// The quotas on requests and connections, which each gateway enforces by itself.
#pragma once

#include <list>
#include <map>
#include <string>

#include "gateway/commands/client.h"
#include "gateway/protocol/request_reader.h"

namespace casbook::gateway {

// A request's place in the line of its user.
struct RateTurn {
  Client& client;
  uint64_t weight = 0;
  uint64_t since_ms = 0;
};

// Spaces out each user's requests. A connection has at most one place in its user's line, so none
// of them starves. A request is charged when it starts, so one that leaves the line costs nothing.
// Precondition of all functions: the client has a rate.
class RateLimiter {
 public:
  // Charges the request if its time has come and no other request is ahead of it.
  bool try_start(const Client& client, uint64_t weight, uint64_t now_ms);
  // Returns when the client's request would start. It returns `now_ms` for a request that is in the
  // line behind another, because that one wakes it.
  uint64_t estimate_start_ms(const Client& client, uint64_t now_ms);
  // The turn leaves the line and wakes the next client when it is destroyed, which must happen
  // before this object is.
  std::shared_ptr<RateTurn> join(Client& client, uint64_t weight, uint64_t now_ms);

 private:
  struct Schedule {
    uint32_t rate = 0;
    uint64_t free_ns = 0;  // when the requests so far are paid off
    std::list<RateTurn> line{};
    uint64_t line_weight = 0;
  };

  Schedule& update_schedule(const Client& client, uint64_t now_ms);

  std::map<std::string, Schedule> schedules_;  // by name, so that a reload grants no new burst
};

enum class QuotaKind { locks, holds };

// What this gateway knows of one user's locks or open holds (usage_quotas.h).
struct UsageEstimate {
  uint64_t held = 0;     // the last count, plus all claims since it was ordered
  uint64_t claimed = 0;  // all claims so far
  uint64_t valid_until_ms = 0;
};

// How many files a user has marked as unrecorded in the present minute.
struct MarkCount {
  uint64_t count = 0;
  uint64_t until_ms = 0;
};

// Returns whether `user` has all the connections that it may have, not counting `newcomer`.
bool lacks_connection(const std::map<uint64_t, Client*>& clients, const User& user,
                      const Client& newcomer);
Error too_many_connections();

}  // namespace casbook::gateway
