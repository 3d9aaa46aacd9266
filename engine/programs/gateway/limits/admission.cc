#include "gateway/limits/admission.h"

#include "book/pay/file_blocks.h"
#include "service/requests/request_fields.h"

namespace casbook::gateway {

namespace {

constexpr uint64_t kRatePauseMsMax = 1000;  // so that a change of the user's rate is noticed
// A request waits for one turn of the loop to be read, runs in the second, and is durable by the
// end of the third. Connecting, logging in and reading a long pipeline take further turns.
constexpr uint64_t kTurnsInTimeout = 8;

// Returns how many requests this one counts as. A batch has four words for each payment.
uint64_t weigh_request(const Call& call) {
  if (call.reply.is_flat()) {
    const auto* const list = call.flat->find<client::Linked>();
    const auto* const of_command = std::get_if<service::CommandRequest>(&call.flat->body);
    return std::max<uint64_t>(list         ? list->transfers.size()
                              : of_command ? weigh(*of_command)
                                           : 1,
                              1);
  }
  const Words request = call.words;
  const auto begins_payment = [](std::string_view word) {
    return service::find_member_kind(word).has_value();
  };
  if (is_keyword(request[0], "casbook.paylinked"))
    return std::max<uint64_t>(std::ranges::count_if(request, begins_payment), 1);
  if (request.size() < 4 || !is_keyword(request[0], "casbook.paybatch")) return 1;
  return std::clamp<uint64_t>(parse_integer<uint64_t>(request[2]).value_or(1), 1,
                              request.size() / 4);
}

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
  if (!client.has_rate() || rates.try_start(client, weigh_request(call), now_ms)) {
    client.turn.reset();
    client.is_admitted = true;
    return {};
  }
  const uint64_t start_ms = rates.estimate_start_ms(client, now_ms);
  const uint64_t since_ms = client.turn ? client.turn->since_ms : now_ms;
  if (client.has_left || start_ms - since_ms > wait_ms_max)
    return shed_request(call, "the user's rate does not let the request start within its timeout");
  if (!client.turn) {
    client.turn = rates.join(client, weigh_request(call), now_ms);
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
