#include "protocol/credit_sender.h"

#include "base/assert.h"
#include "base/error.h"

namespace casbook::sharding {

namespace {

constexpr size_t kBatchesInFlightMax = 8;
constexpr std::chrono::seconds kCreditTimeout{2};
// After this long without a crossing, an empty request lets the target free its last decisions.
constexpr std::chrono::milliseconds kSettlePause{50};

}  // namespace

// Sorts the credits oldest first, so that a payee sees them in the order of sending.
CreditSender::Backlog CreditSender::collect() {
  // A payment record may end a crossing, which is then in `cells_`, but it never begins one.
  changes_.look([this](const log::Change& change) {
    return change.word() == book::kHoldInfo && (change.new_value >> 24 & 0xff) == target_;
  });
  changes_.visit(arena::CellTable::holds, [this](uint64_t cell) { cells_.insert(cell); });
  Backlog backlog;
  found_.clear();
  std::erase_if(cells_, [&](uint32_t cell) {
    auto open = session_.crossings().read_credit(cell, target_);
    if (!open) return true;
    ++backlog.crossings;
    backlog.cells += open->cells;
    backlog.oldest_ms = std::min(backlog.oldest_ms, open->since_ms);
    // An attempt that began after the look would overtake earlier ones that the look has missed.
    const uint64_t attempt = open->credit.attempt;
    if (attempt > stranded_until_ && attempt <= changes_.until().value)
      found_.push_back(std::move(open->credit));
    return false;
  });
  credits_.clear();
  for (const Credit& credit : found_) credits_.push_back(&credit);
  std::ranges::sort(credits_, {}, &Credit::attempt);
  is_collected_ = true;
  return backlog;
}

Result<size_t> CreditSender::deliver(const std::function<void()>& finished) {
  if (!is_collected_) collect();
  is_collected_ = false;
  const Batch credits = credits_;
  const auto now = std::chrono::steady_clock::now();
  if (credits.empty() && (is_settled_ || now < asked_at_ + kSettlePause)) return size_t{0};
  asked_at_ = now, is_settled_ = false;
  // Every attempt up to until() was collected or has ended. Sync that before telling the target.
  Credits request{session_.slots().head().group, changes_.until().value + 1};
  request.level = read_group_settings(session_.core()).best_level;
  if (!credits.empty()) request.settled = std::min(request.settled, credits.front()->attempt);
  if (auto synced = session_.sync(kCreditTimeout); !synced) return synced.error();
  size_t decided = 0;
  do {
    const auto done = deliver_batches(request, decided, finished);
    if (!done) return decided == 0 ? done.error() : Result<size_t>(decided);
  } while (decided < credits.size());
  is_settled_ = credits.empty();
  return decided;
}

// Sends the next batches without waiting for their answers, so that the target syncs them together.
Result<void> CreditSender::deliver_batches(const Credits& head, size_t& decided,
                                           const std::function<void()>& finished) {
  // Read the admission before the request, so the book that answers has at least this one.
  const book::PeerIdentity target{target_, session_.slots().admission_of(target_)};
  std::vector<Credits> batches;
  std::vector<Batch> parts;
  CASBOOK_ASSERT(decided <= credits_.size());
  auto rest = Batch(credits_).subspan(decided);
  do {
    size_t count = 0;
    for (size_t bytes = 0; count < rest.size(); ++count) {
      bytes += rest[count]->bound_size();
      if (bytes > kCreditBytesPerMessage) break;
    }
    CASBOOK_ASSERT(count != 0 || rest.empty());  // A message has room for any one credit.
    Credits& batch = batches.emplace_back(head);
    batch.after = parts.empty() ? 0 : parts.back().back()->attempt;
    parts.push_back(rest.first(count));
    batch.credits = pack_credits(parts.back());
    rest = rest.subspan(count);
  } while (!rest.empty() && batches.size() < kBatchesInFlightMax);
  auto part = parts.begin();
  const auto take = [&](const Decisions& answer) {
    auto done = finish_batch(target, *part++, answer, decided);
    if (finished) finished();
    return done;
  };
  return link_.ask_in_order(session_.core(), target_, std::move(batches), kCreditTimeout, take);
}

Result<void> CreditSender::finish_batch(const book::PeerIdentity& target, Batch batch,
                                        const Decisions& answer, size_t& decided) {
  Result<void> outcome;
  for (size_t i = 0; i < std::min(answer.decided.size(), batch.size()); ++i) {
    const auto done = session_.crossings().finish(target, *batch[i], answer.decided[i]);
    decided += static_cast<bool>(done);
    if (outcome) outcome = done;
  }
  if (!outcome || answer.decided.size() >= batch.size()) return outcome;
  if (answer.stop_reason == Code{})
    return base::error_of(Code::damaged, "another group has left a credit undecided");
  if (answer.stop_reason == Code::payment_too_old)
    stranded_until_ = batch[answer.decided.size()]->attempt;
  return base::error_of(answer.stop_reason, "reported by group " + std::to_string(target_));
}

}  // namespace casbook::sharding
