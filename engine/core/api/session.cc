#include <casbook/session.h>

#include <algorithm>
#include <array>

#include "api/session_commit.h"
#include "arena/duration_line.h"
#include "base/assert.h"
#include "base/clock.h"
#include "book/pay/request_prefetch.h"

namespace casbook {

namespace {

// The handle may come from a later file than the session's, or from the leader.
[[gnu::noinline]] void refuse_stale_payment(const api::Core& core, const Payment& payment,
                                            Result<Receipt>& answer) {
  Result<void> valid = core.has_moved_by_now() ? Code::book_moved : api::check_leading(core);
  if (valid) valid = core.handles.check(payment);
  answer = valid ? api::stale_handle_error() : valid.error();
}

}  // namespace

Session::Session(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Session::Session(Session&&) noexcept = default;
Session& Session::operator=(Session&&) noexcept = default;
Session::~Session() = default;

[[gnu::always_inline]] inline void Session::Impl::pay(const Payment& payment,
                                                      const book::Payer::Key& key,
                                                      Result<Receipt>& answer) {
  if (place->core->handles.has_stale(payment)) [[unlikely]]
    refuse_stale_payment(*place->core, payment, answer);
  else if (payment.guard_count() == 0)
    place->payer.pay(payment, {}, key, answer);
  else
    pay_guarded(payment, key, answer);
  if (!answer && answer.error().position == 0) [[unlikely]]
    answer = api::at_its_position(*place->core, answer.error());
}

void Session::Impl::pay_guarded(const Payment& payment, const book::Payer::Key& key,
                                Result<Receipt>& answer) {
  book::Guard guards[kPaymentGuardsMax];
  const uint32_t count = std::min(payment.guard_count(), kPaymentGuardsMax);
  for (uint32_t i = 0; i < count; ++i) guards[i] = place->guard_of(payment.guards()[i]);
  place->payer.pay(payment, {guards, count}, key, answer);
}

// Refusals and answers that were given before are cheaper, and would hide what a commit costs.
void Session::Impl::end_sample(int64_t begun_ns, const Result<Receipt>& answer) const {
  if (!answer || answer->replayed) return;
  arena::add_duration(place->core->mapping->commit_times().pay,
                      std::chrono::nanoseconds(base::monotonic_ns() - begun_ns),
                      arena::kCommitTimeUnit);
}

bool Session::Impl::retry_after_move(const Payment& payment, Result<Receipt>& answer) {
  const auto first = place->core;
  const auto pay_again = [&] {
    answer = Receipt{};
    book::Payer::Key key;
    place->payer.prefetch(payment, key);
    pay(payment, key, answer);
  };
  if (place->core->has_moved_by_now()) {
    if (auto arrived = arrive(); !arrived) {
      answer = arrived.error();
      return place->core != first;
    }
    pay_again();
  }
  for (uint32_t i = 0; !answer && i < kResizesOutlastedMax && outlast_resize(answer.error().code);
       ++i)
    pay_again();
  if (!answer && api::is_shut(answer.error())) answer = api::why_shut(*place->core, answer.error());
  return place->core != first;
}

[[gnu::noinline]] bool Session::Impl::handle_refusal(const Payment& payment,
                                                     Result<Receipt>& answer) {
  const bool has_moved = api::is_shut(answer.error()) && retry_after_move(payment, answer);
  if (!answer) api::count_refusal(*place->core, answer.error());
  return has_moved;
}

// `prefetched` is the payment's key, if its cells have been prefetched.
[[gnu::always_inline]] static inline Result<Receipt> commit_payment(
    SessionAccess::Impl& session, const Payment& payment,
    const book::Payer::Key* prefetched = nullptr) {
  Result<Receipt> answer{Receipt{}};
  if (session.is_forked()) {
    answer = Code::forked;
    return answer;
  }
  const int64_t sample = session.begin_sample();
  book::Payer::Key key;
  if (!prefetched) session.place->payer.prefetch(payment, key);
  session.pay(payment, prefetched ? *prefetched : key, answer);
  if (sample != 0) [[unlikely]]
    session.end_sample(sample, answer);
  if (!answer) session.handle_refusal(payment, answer);
  return answer;
}

void Session::Impl::prefetch(const PaymentRequest& request, book::Payer::Key& key) {
  if (request.terms.kind != PaymentKind::payment)
    return place->compound_payer().prefetch(request.payment, request.terms, key);
  place->payer.prefetch(request.payment, key);
  book::prefetch_minimum(place->core->store, place->core->tables, request.payment);
}

Result<Receipt> Session::Impl::commit_prefetched(const PaymentRequest& request,
                                                 const book::Payer::Key& key) {
  if (request.terms.kind == PaymentKind::payment)
    return commit_payment(*this, request.payment, &key);
  auto single = book::Compound::of_one(request.payment, request.terms);
  single.prefetched = &key;
  Receipt receipt;
  return pay_compound(single, {.timeout = {}}, {&receipt, 1});
}

Result<Receipt> Session::Impl::pay_in_memory(const Payment& payment) {
  return commit_payment(*this, payment);
}

Result<Receipt> Session::pay(const Payment& payment) {
  const api::SessionEntry entry(impl_->user);
  if (!entry) return Code::session_busy;
  if (impl_->level_of() != Level::memory) return impl_->pay_at_level(payment, {});
  return commit_payment(*impl_, payment);
}

void Session::Impl::pay_batch_in_memory(std::span<const Payment> payments,
                                        std::span<Result<Receipt>> answers) {
  constexpr size_t kAhead = 8;  // more does not help: as many misses as a core keeps in flight
  if (is_forked()) {
    std::fill_n(answers.begin(), payments.size(), Code::forked);
    return;
  }
  std::array<book::Payer::Key, kAhead> keys;
  for (size_t i = 0; i < std::min(kAhead, payments.size()); ++i)
    place->payer.prefetch(payments[i], keys[i]);
  bool has_moved = false;  // and then the keys are of another file
  for (size_t i = 0; i < payments.size(); ++i) {
    if (has_moved) {
      answers[i] = pay_in_memory(payments[i]);
      continue;
    }
    book::Payer::Key& key = keys[i % kAhead];
    answers[i] = Receipt{};
    pay(payments[i], key, answers[i]);
    if (!answers[i]) has_moved = handle_refusal(payments[i], answers[i]);
    if (!has_moved && i + kAhead < payments.size())
      place->payer.prefetch(payments[i + kAhead], key);
  }
}

void Session::pay_batch(std::span<const Payment> payments, std::span<Result<Receipt>> answers) {
  CASBOOK_ASSERT(answers.size() >= payments.size());
  const api::SessionEntry entry(impl_->user);
  if (entry && impl_->level_of() == Level::memory)
    impl_->pay_batch_in_memory(payments, answers);
  else
    pay_batch(payments, answers, {});
}

void Session::prefetch(const Payment& payment) const {
  book::Payer::Key key;
  const api::SessionEntry entry(impl_->user);
  if (entry && !impl_->is_forked()) impl_->place->payer.prefetch(payment, key);
}

}  // namespace casbook
