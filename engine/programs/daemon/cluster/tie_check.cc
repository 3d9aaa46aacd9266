#include "daemon/cluster/tie_check.h"

#include "base/clock.h"
#include "support/event_log.h"

namespace casbook::daemon {

namespace {

constexpr int64_t kTieCheckRetryNs = 60'000 * base::kNsPerMs;

}  // namespace

void TieCheck::look(replicate::Node& node, arena::JournalLines& lines, int64_t now_ns) {
  if (!node.awaits_own_check()) return request_.reset();
  if (!request_) {
    if (now_ns < next_ns_) return;
    log_event(Severity::warn, "books_differ", {{"term", node.rules().term()}});
    const uint64_t failures = lines.checkpoint_failures.load_relaxed();
    // Relaxed: any checkpoint that begins from now on will do.
    lines.checkpoint_asked.add_relaxed(1);
    request_ = Request{lines.checkpoint_asked.load_relaxed(), failures};
    return;
  }
  // [checkpoint] Acquire: a failure is counted before the answer.
  if (lines.checkpoint_answered.load_acquire() < request_->number) return;
  if (lines.checkpoint_failures.load_relaxed() == request_->failures_before)
    node.note_own_check();
  else
    next_ns_ = now_ns + kTieCheckRetryNs;
  request_.reset();
}

}  // namespace casbook::daemon
