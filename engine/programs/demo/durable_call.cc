#include "demo/durable_call.h"

#include <algorithm>

#include "base/assert.h"

namespace casbook::demo {

namespace {

constexpr int64_t kRetryPauseUs = 10'000;

bool needs_retry(const Result<Receipt>& answer) {
  return !answer && code_is_transient(answer.error().code);
}

}  // namespace

bool pay_durably(Session& session, std::span<const Payment> payments,
                 std::span<Result<Receipt>> answers, const Board& board, Vitals& vitals) {
  CASBOOK_ASSERT(answers.size() == payments.size());
  const int64_t deadline_ns = monotonic_ns() + kPatienceNs;
  for (;;) {
    const bool is_last_attempt = monotonic_ns() > deadline_ns;
    session.pay_batch(payments, answers, {kAcknowledgedLevel, kAttemptTimeout});
    vitals.pulse.add();
    if (std::ranges::none_of(answers, needs_retry)) return true;
    if (board.stopping.load()) return false;
    if (is_last_attempt) return true;
    vitals.retries.add();
    sleep_us(kRetryPauseUs);
  }
}

}  // namespace casbook::demo
