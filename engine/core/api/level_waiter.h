// Waits for many positions within one timeout.
#pragma once

#include <algorithm>

#include "api/forward/caller.h"
#include "base/error.h"

namespace casbook::api {

class LevelWaiter {
 public:
  // The timeout begins here. If a position may be of a very old term, create it before the calls.
  LevelWaiter(BookAccess::Impl& book, Until until)
      : book_(book),
        level_(until.level.value()),
        deadline_ns_(deadline_after(until.timeout)),
        durable_before_(log::durable_position(book.view()->store)) {}

  // Errors: undone, outcome_unknown.
  Result<void> wait(Position position) {
    // A position vouches for the earlier ones of its own term only. A failover can drop the end of
    // one term and keep the next.
    if (position.term() == reached_.term() && position <= reached_) return {};
    const std::chrono::nanoseconds left(std::max<int64_t>(deadline_ns_ - base::monotonic_ns(), 0));
    const auto reached =
        book_.wait(position, level_, std::chrono::ceil<std::chrono::milliseconds>(left));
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
    return Error{.code = Code::outcome_unknown,
                 .position = position.value,
                 .detail = base::cause_of(failure)};
  }

 private:
  BookAccess::Impl& book_;
  const Level level_;
  const int64_t deadline_ns_;
  const Position durable_before_;
  Position reached_{};
};

}  // namespace casbook::api
