// Session::pay() and pay_batch() with a level.
#include <algorithm>

#include "api/declines.h"
#include "api/forward/session_forwarding.h"
#include "api/level_waiter.h"

namespace casbook {

namespace {

using Answers = std::span<Result<Receipt>>;

void pay_batch_here(SessionAccess::Impl& impl, std::span<const Payment> payments, Answers answers,
                    Until until) {
  until.level = impl.level_of(until);
  const SessionAccess::Impl::ResizeWait patience(impl, until.timeout);
  const auto pay_all = [&] {
    impl.pay_batch_in_memory(payments, answers);
    if (api::must_end_attempts(impl, until.timeout)) api::finish_refusals(impl, payments, answers);
  };
  if (until.level == Level::memory) return pay_all();
  if (const auto given = impl.expect_level(*until.level); !given) {
    std::ranges::fill(answers, given.error());
    return;
  }
  api::LevelWaiter waiter(*impl.book, until);
  pay_all();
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
    calls.emplace_back(impl.caller().submit(call, api::preceding_book(options)),
                       answers.subspan(first, end - first));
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

Result<Receipt> Session::Impl::pay_at_level(const Payment& payment, Until until) {
  const auto pay_here = [&] {
    return at_level(until, &Receipt::position, [&] {
      return api::attempt_finally(api::must_end_attempts(*this, until.timeout), *this, payment,
                                  [&] { return pay_in_memory(payment); });
    });
  };
  return anywhere(until.timeout, pay_here, [&](const api::CallOptions& options) {
    Result<Receipt> answer = Code::outcome_unknown;
    forward_batch(*this, {&payment, 1}, {&answer, 1}, options);
    return answer;
  });
}

Result<Receipt> Session::pay(const Payment& payment, Level level,
                             std::chrono::milliseconds timeout) {
  return impl_->pay_at_level(payment, {level, timeout});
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
    return pay_batch_here(*impl_, payments, answers, until);
  api::CallOptions options{.deadline_ns = api::deadline_after(until.timeout)};
  const bool is_leader = impl_->leads();
  options.begun_after = log::durable_position(impl_->place->core->store);
  if (!is_leader) return forward_batch(*impl_, payments, answers, options);
  pay_batch_here(*impl_, payments, answers, until);
  forward_interrupted(*impl_, payments, answers, options);
}

}  // namespace casbook
