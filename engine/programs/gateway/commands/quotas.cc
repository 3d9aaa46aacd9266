#include "gateway/commands/quotas.h"

#include <algorithm>

#include "base/assert.h"
#include "gateway/commands/linked_command.h"

namespace casbook::gateway {

namespace {

constexpr uint64_t kQuotaMillisecondNs = 1'000'000;
constexpr uint64_t kQuotaSecondNs = 1000 * kQuotaMillisecondNs;

// Returns how many requests this one counts as. A batch has four words for each payment.
uint64_t weigh_request(Words request) {
  const auto begins_payment = [](std::string_view word) {
    return find_member_kind(word).has_value();
  };
  if (is_keyword(request[0], "casbook.paylinked"))
    return std::max<uint64_t>(std::ranges::count_if(request, begins_payment), 1);
  if (request.size() < 4 || !is_keyword(request[0], "casbook.paybatch")) return 1;
  return std::clamp<uint64_t>(parse_integer<uint64_t>(request[2]).value_or(1), 1,
                              request.size() / 4);
}

}  // namespace

uint64_t RateLimiter::reserve_start_ms(const User& user, Words request, uint64_t now_ms) {
  const uint32_t rate = user.quotas.requests_per_second;
  CASBOOK_ASSERT(rate != 0 && !request.empty());
  Schedule& schedule = schedules_[user.name];
  if (schedule.rate != rate) schedule = {.rate = rate};
  // An idle user saves up the requests of one second.
  const uint64_t now_ns = now_ms * kQuotaMillisecondNs;
  const uint64_t start_ns = std::max(schedule.free_ns, now_ns - std::min(now_ns, kQuotaSecondNs));
  schedule.free_ns = start_ns + (weigh_request(request) * kQuotaSecondNs + rate - 1) / rate;
  return start_ns / kQuotaMillisecondNs;
}

bool lacks_connection(const std::map<uint64_t, Client*>& clients, const User& user,
                      const Client& newcomer) {
  if (user.quotas.connections == 0) return false;
  uint32_t count = 0;
  for (const auto& [id, client] : clients)
    count += client != &newcomer && client->user && client->user->name == user.name;
  return count >= user.quotas.connections;
}

// It begins as Redis's error does, which clients treat as a failure to connect.
Error too_many_connections() {
  return redis_error("ERR max number of clients reached for this user");
}

}  // namespace casbook::gateway
