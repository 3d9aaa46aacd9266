#include "c/batches.h"

#include <algorithm>

#include "base/assert.h"

namespace casbook::bindings {

namespace {

// Waits for many positions within one timeout.
class LevelWaiter {
 public:
  // `durable_before` is the book's durable position from before the payments were sent.
  LevelWaiter(const Book& book, Until until, Position durable_before)
      : book_(book),
        level_(until.level),
        deadline_(std::chrono::steady_clock::now() + until.timeout),
        durable_before_(durable_before) {}

  // Errors: undone, outcome_unknown.
  Result<void> wait(Position position) {
    // A position vouches for the earlier ones of its own term only. A failover can drop the end of
    // one term and keep the next.
    if (position.term() == reached_.term() && position <= reached_) return {};
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(deadline_ - std::chrono::steady_clock::now());
    const auto reached = book_.wait(position, level_, std::max(left, std::chrono::milliseconds(0)));
    if (reached) {
      reached_ = position;
      return {};
    }
    const Error& failure = reached.error();
    // A replayed answer can be from a term that is too old for wait() to judge.
    if (failure.code == Code::outcome_unknown && position <= durable_before_) return {};
    if (failure.code == Code::undone || failure.code == Code::outcome_unknown)
      return Error{.code = failure.code, .position = position.value, .detail = failure.detail};
    // Other codes, such as book_moved, would tell the caller that nothing was paid.
    return Error{
        .code = Code::outcome_unknown, .position = position.value, .detail = failure.message()};
  }

 private:
  const Book& book_;
  const Level level_;
  const std::chrono::steady_clock::time_point deadline_;
  const Position durable_before_;
  Position reached_{};
};

// Fails with level_unavailable where Session::pay() would. The public interface checks a level only
// as part of a commit, so this asks for one that is always refused: no settings have the expected
// position.
Result<void> check_level(Session& session, Level level) {
  const SettingChange change{.key = "lease.ttl"};
  const auto refused =
      session.configure({&change, 1}, {level, std::chrono::milliseconds(0)}, Position{UINT64_MAX});
  CASBOOK_ASSERT(!refused);
  if (refused.error().code == Code::level_unavailable) return refused.error();
  return {};
}

}  // namespace

std::vector<Result<Receipt>> pay_batch_until(const Book& book, Session& session,
                                             std::span<const Payment> payments, Until until) {
  std::vector<Result<Receipt>> results(payments.size(), Code::outcome_unknown);
  if (until.level == Level::memory) {
    session.pay_batch(payments, results);
    return results;
  }
  if (const auto available = check_level(session, until.level); !available) {
    std::ranges::fill(results, available.error());
    return results;
  }
  const Position durable_before = book.durable_position();
  session.pay_batch(payments, results);
  LevelWaiter waiter(book, until, durable_before);
  // The last one first, because it usually vouches for all the others.
  for (auto result = results.rbegin(); result != results.rend(); ++result) {
    const Position position = *result ? (*result)->position : Position{result->error().position};
    if (position.value == 0) continue;
    if (auto reached = waiter.wait(position); !reached) *result = reached.error();
  }
  return results;
}

}  // namespace casbook::bindings
