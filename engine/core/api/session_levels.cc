// Session::pay() and pay_batch() with a level.
#include <algorithm>

#include "api/forward/session_forwarding.h"

namespace casbook {

namespace {

using Answers = std::span<Result<Receipt>>;

// Waits for many positions within one timeout.
class LevelWaiter {
 public:
  // Create it before the payments are sent.
  LevelWaiter(BookAccess::Impl& book, Until until)
      : book_(book),
        level_(until.level),
        deadline_ns_(api::deadline_after(until.timeout)),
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
    return Error{
        .code = Code::outcome_unknown, .position = position.value, .detail = failure.message()};
  }

 private:
  BookAccess::Impl& book_;
  const Level level_;
  const int64_t deadline_ns_;
  const Position durable_before_;
  Position reached_{};
};

void pay_batch_here(Session& session, std::span<const Payment> payments, Answers answers,
                    Until until) {
  SessionAccess::Impl& impl = SessionAccess::impl_of(session);
  const SessionAccess::Impl::ResizeWait patience(impl, until.timeout);
  if (until.level == Level::memory) return session.pay_batch(payments, answers);
  if (const auto given = impl.expect_level(until.level); !given) {
    std::ranges::fill(answers, given.error());
    return;
  }
  LevelWaiter waiter(*impl.book, until);
  session.pay_batch(payments, answers);
  // The last one first, because it usually vouches for all the others.
  for (auto answer = answers.rbegin(); answer != answers.rend(); ++answer) {
    const Position position = *answer ? (*answer)->position : Position{answer->error().position};
    if (position.value == 0) continue;
    if (auto reached = waiter.wait(position); !reached) *answer = reached.error();
  }
}

void forward_batch(SessionAccess::Impl& impl, std::span<const Payment> payments, Answers answers,
                   const api::CallOptions& options) {
  const auto core = api::settle_handles(*impl.book, payments, options);
  if (!core) {
    std::ranges::fill(answers, core.error());
    return;
  }
  std::vector<std::pair<api::CallPtr, Answers>> calls;
  size_t first = 0;
  const auto submit_up_to = [&](size_t end) {
    if (end == first) return;
    const api::PayCall call{{payments.subspan(first, end - first)}};
    calls.emplace_back(impl.caller().submit(call, options), answers.subspan(first, end - first));
    first = end;
  };
  for (size_t i = 0; i < payments.size(); ++i) {
    const auto valid = (*core)->handles.check(payments[i]);
    if (!valid || i - first == api::kPayCallPaymentsMax) submit_up_to(i);
    if (!valid) answers[first++] = valid.error();
  }
  submit_up_to(payments.size());
  for (const auto& [call, its_answers] : calls) {
    impl.await(*call);
    api::read_payment_answers(*call, its_answers);
  }
}

// Forwards the payments that a change of leader has interrupted.
void forward_interrupted(SessionAccess::Impl& impl, std::span<const Payment> payments,
                         Answers answers, api::CallOptions options) {
  std::vector<size_t> indices;
  std::vector<Payment> interrupted;
  for (size_t i = 0; i < payments.size(); ++i) {
    if (answers[i] || !api::passes_with_failover(answers[i].error().code)) continue;
    options.may_have_run |= answers[i].error().code == Code::outcome_unknown;
    indices.push_back(i);
    interrupted.push_back(payments[i]);
  }
  if (interrupted.empty() || base::monotonic_ns() >= options.deadline_ns) return;
  std::vector<Result<Receipt>> again(interrupted.size(), Code::outcome_unknown);
  forward_batch(impl, interrupted, again, options);
  for (size_t i = 0; i < indices.size(); ++i) answers[indices[i]] = std::move(again[i]);
}

}  // namespace

Result<Receipt> Session::pay(const Payment& payment, Level level,
                             std::chrono::milliseconds timeout) {
  const auto pay_here = [&] {
    return impl_->at_level({level, timeout}, &Receipt::position, [&] { return pay(payment); });
  };
  return impl_->anywhere(timeout, pay_here, [&](const api::CallOptions& options) {
    Result<Receipt> answer = Code::outcome_unknown;
    forward_batch(*impl_, {&payment, 1}, {&answer, 1}, options);
    return answer;
  });
}

void Session::pay_batch(std::span<const Payment> payments, std::span<Result<Receipt>> answers,
                        Until until) {
  CASBOOK_ASSERT(answers.size() >= payments.size());
  answers = answers.first(payments.size());
  const api::SessionEntry entry(impl_->user);
  if (!entry) {
    std::ranges::fill(answers, Code::session_busy);
    return;
  }
  if (!impl_->forwards() || until.timeout.count() <= 0)
    return pay_batch_here(*this, payments, answers, until);
  const api::CallOptions options{.deadline_ns = api::deadline_after(until.timeout)};
  if (!impl_->leads()) return forward_batch(*impl_, payments, answers, options);
  pay_batch_here(*this, payments, answers, until);
  forward_interrupted(*impl_, payments, answers, options);
}

}  // namespace casbook
