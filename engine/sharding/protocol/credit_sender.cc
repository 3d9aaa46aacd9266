#include "protocol/credit_sender.h"

#include "base/error.h"

namespace casbook::sharding {

namespace {

constexpr size_t kCreditBytesPerMessage = 60 << 10;
constexpr std::chrono::seconds kCourierPatience{2};
// After this long without a crossing, an empty request lets the target free its last decisions.
constexpr std::chrono::milliseconds kSettlePause{50};

// Returns an upper bound for the credit's size in a message.
size_t bound_size(const book::Credit& credit) {
  constexpr size_t kNumberBytes = 80;
  const auto bound_id = [](const ExternalId& id) { return size_t{16} + 2 * size_t{id.size()}; };
  return kNumberBytes + credit.ledger.size() + credit.reference.size() + credit.user.size() +
         bound_id(credit.id) + bound_id(credit.payee) +
         bound_id(credit.payer.value_or(ExternalId{})) +
         bound_id(credit.refunded.value_or(ExternalId{}));
}

}  // namespace

// Sorts the credits oldest first, so that a payee sees them in the order of sending.
CreditSender::Backlog CreditSender::collect() {
  changes_.look();
  changes_.visit(arena::CellTable::holds, [this](uint64_t cell) { cells_.insert(cell); });
  Backlog backlog;
  std::map<uint64_t, book::Credit> by_attempt;
  std::erase_if(cells_, [&](uint32_t cell) {
    auto open = session_.crossings().read_credit(cell, target_);
    if (!open) return true;
    ++backlog.crossings;
    backlog.cells += open->cells;
    backlog.oldest_ms = std::min(backlog.oldest_ms, open->since_ms);
    // An attempt that began after the look would overtake earlier ones that the look has missed.
    const uint64_t attempt = open->credit.attempt;
    if (attempt > stranded_until_ && attempt <= changes_.until().value)
      by_attempt.emplace(attempt, std::move(open->credit));
    return false;
  });
  credits_.clear();
  for (auto& [attempt, credit] : by_attempt) credits_.push_back(std::move(credit));
  is_collected_ = true;
  return backlog;
}

Result<size_t> CreditSender::deliver(const std::function<void()>& finished) {
  if (!is_collected_) collect();
  is_collected_ = false;
  const std::vector<book::Credit>& credits = credits_;
  const auto now = std::chrono::steady_clock::now();
  if (credits.empty() && (is_settled_ || now < asked_at_ + kSettlePause)) return size_t{0};
  asked_at_ = now, is_settled_ = false;
  // Every attempt up to until() was collected or has ended. Sync that before telling the target.
  Credits request{session_.slots().head().group, changes_.until().value + 1};
  request.level = read_terms(session_.core()).best_level;
  if (!credits.empty()) request.settled = std::min(request.settled, credits.front().attempt);
  if (auto synced = session_.sync(kCourierPatience); !synced) return synced.error();
  size_t decided = 0;
  do {
    request.credits.clear();
    for (size_t i = decided, bytes = 0; i < credits.size(); ++i) {
      bytes += bound_size(credits[i]);
      if (bytes > kCreditBytesPerMessage) break;
      request.credits.push_back(credits[i]);
    }
    const auto done = deliver_batch(request, decided);
    if (finished) finished();
    if (!done) return decided == 0 ? done.error() : Result<size_t>(decided);
  } while (decided < credits.size());
  is_settled_ = credits.empty();
  return decided;
}

Result<void> CreditSender::deliver_batch(const Credits& request, size_t& decided) {
  // Read the admission before the request, so the book that answers has at least this one.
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
