#include "protocol/credit_sender.h"

#include "base/error.h"

namespace casbook::sharding {

namespace {

constexpr ptrdiff_t kCreditsPerMessage = 128;  // of up to 465 bytes
constexpr std::chrono::seconds kCourierPatience{2};
// When no crossing has followed for so long, a message of its own frees the last decisions.
constexpr std::chrono::milliseconds kSettlePause{50};

}  // namespace

// Oldest first: a payee sees them in the order in which they were sent.
std::vector<book::Credit> CreditSender::collect() {
  changes_.look();
  changes_.visit(arena::CellTable::holds, [this](uint64_t cell) { cells_.insert(cell); });
  std::vector<book::Credit> credits;
  std::erase_if(cells_, [&](uint32_t cell) {
    auto credit = session_.crossings().read_credit(cell, target_);
    if (!credit) return true;
    // An attempt that began after the look would overtake earlier ones that the look has missed.
    if (credit->attempt > stranded_until_ && credit->attempt <= changes_.until().value)
      credits.push_back(std::move(*credit));
    return false;
  });
  std::ranges::sort(credits, {}, &book::Credit::attempt);
  return credits;
}

Result<size_t> CreditSender::deliver(const std::function<void()>& finished) {
  const std::vector<book::Credit> credits = collect();
  const auto now = std::chrono::steady_clock::now();
  if (credits.empty() && (is_settled_ || now < asked_at_ + kSettlePause)) return size_t{0};
  asked_at_ = now, is_settled_ = false;
  // An attempt up to until() was seen, or has ended. Neither may be undone once the target is told.
  Credits request{session_.slots().head().group, changes_.until().value + 1};
  request.level = read_terms(session_.core()).best_level;
  if (!credits.empty()) request.settled = std::min(request.settled, credits.front().attempt);
  if (auto synced = session_.sync(kCourierPatience); !synced) return synced.error();
  size_t decided = 0;
  do {
    const auto first = credits.begin() + static_cast<ptrdiff_t>(decided);
    request.credits.assign(first, first + std::min(credits.end() - first, kCreditsPerMessage));
    const auto done = deliver_batch(request, decided);
    if (finished) finished();
    if (!done) return decided == 0 ? done.error() : Result<size_t>(decided);
  } while (decided < credits.size());
  is_settled_ = credits.empty();
  return decided;
}

Result<void> CreditSender::deliver_batch(const Credits& request, size_t& decided) {
  // Before the request: the book that answers has at least this admission.
  const book::PeerIdentity target{target_, session_.slots().admission_of(target_)};
  const auto answer = link_.ask(session_.core(), target_, request, kCourierPatience);
  if (!answer) return answer.error();
  Result<void> outcome;
  for (size_t i = 0; i < std::min(answer->decided.size(), request.credits.size()); ++i) {
    const auto done = session_.crossings().finish(target, request.credits[i], answer->decided[i]);
    decided += static_cast<bool>(done);
    if (outcome) outcome = done;
  }
  if (!outcome || answer->decided.size() >= request.credits.size()) return outcome;
  if (answer->stop_reason == Code::payment_too_old)
    stranded_until_ = request.credits[answer->decided.size()].attempt;
  return base::error_of(answer->stop_reason, "reported by group " + std::to_string(target_));
}

}  // namespace casbook::sharding
