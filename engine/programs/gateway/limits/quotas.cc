#include "gateway/limits/quotas.h"

#include <algorithm>

#include "base/assert.h"
#include "base/clock.h"
#include "book/file_block.h"

namespace casbook::gateway {

namespace {

constexpr uint64_t kNsPerSecond = 1000 * base::kNsPerMs;

}  // namespace

RateLimiter::Schedule& RateLimiter::update_schedule(const Client& client, uint64_t now_ms) {
  CASBOOK_ASSERT(client.has_rate());
  const uint32_t rate = client.user->quotas.requests_per_second;
  Schedule& schedule = schedules_[client.user->name];
  if (std::exchange(schedule.rate, rate) != rate) schedule.free_ns = 0;
  // An idle user saves up the requests of one second.
  const uint64_t now_ns = now_ms * base::kNsPerMs;
  schedule.free_ns = std::max(schedule.free_ns, now_ns - std::min(now_ns, kNsPerSecond));
  return schedule;
}

bool RateLimiter::try_start(const Client& client, uint64_t weight, uint64_t now_ms) {
  Schedule& schedule = update_schedule(client, now_ms);
  if (!schedule.line.empty() && &schedule.line.front() != client.turn.get()) return false;
  if (schedule.free_ns / base::kNsPerMs > now_ms) return false;
  schedule.free_ns += (weight * kNsPerSecond + schedule.rate - 1) / schedule.rate;
  return true;
}

uint64_t RateLimiter::estimate_start_ms(const Client& client, uint64_t now_ms) {
  const Schedule& schedule = update_schedule(client, now_ms);
  if (client.turn && &schedule.line.front() != client.turn.get()) return now_ms;
  const uint64_t line_ms = client.turn ? 0 : schedule.line_weight * 1000 / schedule.rate;
  return std::max(now_ms, schedule.free_ns / base::kNsPerMs + line_ms);
}

std::shared_ptr<RateTurn> RateLimiter::join(Client& client, uint64_t weight, uint64_t now_ms) {
  CASBOOK_ASSERT(!client.turn);
  Schedule& schedule = update_schedule(client, now_ms);
  const auto place = schedule.line.insert(schedule.line.end(), {client, weight, now_ms});
  schedule.line_weight += place->weight;
  const auto leave = [&schedule, place](RateTurn*) {
    const bool was_first = place == schedule.line.begin();
    schedule.line_weight -= place->weight;
    schedule.line.erase(place);
    if (was_first && !schedule.line.empty()) schedule.line.front().client.wake();
  };
  return {&*place, leave};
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
  return redis_error("ERR max number of clients reached for this user", Code::io_error);
}

}  // namespace casbook::gateway
