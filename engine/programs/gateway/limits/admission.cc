#include "gateway/limits/admission.h"

namespace casbook::gateway {

namespace {

constexpr uint64_t kRatePauseMsMax = 1000;  // so that a change of the user's rate is noticed
// A request waits for one turn of the loop to be read, runs in the second, and is durable by the
// end of the third. Connecting, logging in and reading a long pipeline take further turns.
constexpr uint64_t kTurnsInTimeout = 8;

Error shed_request(Call& call, std::string_view reason) {
  ++call.counters().requests_shed;
  call.client.is_admitted = true;
  return error_to_retry(Code::backpressure, reason);
}

// `wait_ms_max` counts from the request's first attempt.
Result<void> await_rate(Call& call, uint64_t wait_ms_max) {
  Client& client = call.client;
  CASBOOK_ASSERT(!call.worker || !client.has_rate());
  RateLimiter& rates = call.service.rates;
  const uint64_t now_ms = call.service.loop.now_ms();
  if (!client.has_rate() || rates.try_start(client, call.words, now_ms)) {
    client.turn.reset();
    client.is_admitted = true;
    return {};
  }
  const uint64_t start_ms = rates.estimate_start_ms(client, now_ms);
  const uint64_t since_ms = client.turn ? client.turn->since_ms : now_ms;
  if (client.has_left || start_ms - since_ms > wait_ms_max)
    return shed_request(call, "the user's rate does not let the request start within its timeout");
  if (!client.turn) {
    client.turn = rates.join(client, call.words, now_ms);
    ++call.service.counters.requests_delayed;
  }
  const uint64_t look_ms = now_ms + kRatePauseMsMax;
  return call.sleep_until(start_ms > now_ms ? std::min(start_ms, look_ms) : look_ms);
}

}  // namespace

Result<void> admit(Call& call) {
  CASBOOK_ASSERT(!call.client.is_admitted);
  // A message of another group completes work that has been admitted there.
  if (call.is_between_groups) return admit_without_refusal(call);
  const auto timeout_ms = static_cast<uint64_t>(call.wait_policy.timeout.count());
  if (call.turn_ms() > std::max(timeout_ms / kTurnsInTimeout, kOverloadedTurnMsMin))
    return shed_request(call, "the gateway is overloaded, and did not run the request");
  return await_rate(call, timeout_ms);
}

Result<void> admit_without_refusal(Call& call) {
  CASBOOK_ASSERT(!call.client.is_admitted);
  return call.client.has_left ? Result<void>() : await_rate(call, UINT64_MAX);
}

}  // namespace casbook::gateway
