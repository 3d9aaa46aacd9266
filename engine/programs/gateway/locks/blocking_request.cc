#include "gateway/locks/blocking_request.h"

#include <algorithm>

namespace casbook::gateway {

Result<void> parse_wait(std::string_view word, std::chrono::milliseconds& into) {
  into = kNoEnd;
  if (is_keyword(word, "forever")) return {};
  return parse_within("WAIT", word, 0, kLeaseTtlMax.count(), into);
}

Result<void> wait_in_line(Call& call, const WaitRequest& request,
                          const std::function<Result<void>(bool is_first)>& attempt) {
  std::shared_ptr<Wait>& wait = call.client.wait;
  const uint64_t now_ms = call.service.loop.now_ms();
  const bool is_subscriber = request.awaited == Awaited::payment;
  const bool is_first = is_subscriber || !call.service.lines.has_earlier(request.lease, wait.get());
  // An attempt that is with the leader may succeed, so it has to end first.
  if (wait && !call.client.step) {
    if (wait->is_cancelled) return Code::wait_cancelled;
    if (!is_first && now_ms < wait->until_ms) return call.sleep_until(wait->until_ms);
    if (!is_first) {
      (call.reply.*request.write_nothing)();
      return {};
    }
    ++call.service.counters.wait_attempts;
    // This precedes the attempt, so that the watch misses no change after it.
    wait->alarm = plan_alarm(call.service, request.lease, request.awaited);
  }
  if (auto done = attempt(is_first); !done || !call.reply.is_nil()) return done;
  if (request.time.count() == 0) return {};
  if (!wait) {
    const auto time_ms = static_cast<uint64_t>(std::min(request.time, kLeaseTtlMax).count());
    const Wait begun{call.client, request.lease, {}, {}, now_ms + time_ms};
    wait = is_subscriber ? std::make_shared<Wait>(begun) : call.service.lines.join(begun);
  }
  if (now_ms >= wait->until_ms) return {};
  if (wait->is_cancelled) return Code::wait_cancelled;
  call.client.held_up_since_ms.reset();
  return call.sleep_until(wait->until_ms);
}

}  // namespace casbook::gateway
