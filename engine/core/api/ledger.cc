// Holds, refunds and linked payments, as Session and Book promise them.
#include "api/forward/session_forwarding.h"
#include "api/history.h"
#include "book/pay/hold_reading.h"
#include "book/pay/refunds.h"

namespace casbook {

Result<Receipt> Session::Impl::pay_compound(const book::Compound& request, Until until,
                                            std::span<Receipt> receipts) {
  Receipt only;
  if (receipts.empty()) receipts = {&only, 1};
  const auto work = [&](Place& at) -> Result<Receipt> {
    book::Guard guards[book::kLinkedPaymentsMax * kGuardsMax];
    size_t count = 0;
    for (const Payment& payment : request.payments)
      for (uint32_t i = 0; i < payment.guard_count(); ++i)
        guards[count++] = at.guard_of(payment.guards()[i]);
    if (!at.compound)
      at.compound = std::make_unique<book::CompoundPayer>(at.writer, at.core->tables);
    const auto paid = at.compound->pay(request, {guards, count}, receipts);
    return paid ? Result<Receipt>(receipts[0]) : paid.error();
  };
  if (is_forked()) return Code::forked;
  if (auto sound = book::check_compound(request); !sound)
    return api::count_refusal(*place->core, sound.error());
  const auto pay_here = [&] {
    if (until.level == Level::memory) return commit(work);
    return at_level(until, &Receipt::position, [&] { return commit(work); });
  };
  return anywhere(until.timeout, pay_here, [&](const api::CallOptions& options) {
    api::CompoundCall call{request.kind, {request.payments}, request.related, request.ttl};
    if (request.refund) call.refund = *request.refund;
    auto paid = forward(std::move(call), options);
    if (paid) std::copy_n(paid->begin(), std::min(paid->size(), receipts.size()), receipts.begin());
    return api::first_answer(std::move(paid));
  });
}

Result<std::vector<Receipt>> Session::pay_linked(std::span<const Payment> payments, Until until) {
  std::vector<Receipt> receipts(std::min<size_t>(payments.size(), book::kLinkedPaymentsMax));
  const auto paid = impl_->pay_compound({PaymentKind::payment, payments}, until, receipts);
  if (!paid) return paid.error();
  return receipts;
}

Result<Receipt> Session::hold(const Payment& payment, std::chrono::milliseconds ttl, Until until) {
  return impl_->pay_compound({.kind = PaymentKind::hold, .payments = {&payment, 1}, .ttl = ttl},
                             until);
}

Result<Receipt> Session::capture(const PaymentId& hold, const Payment& payment, Until until) {
  return impl_->pay_compound({PaymentKind::capture, {&payment, 1}, hold}, until);
}

Result<Receipt> Session::refund(const Refund& refund, const Payment& payment, Until until) {
  const auto attempt = [&](const Refund& asked) {
    return impl_->pay_compound({PaymentKind::refund, {&payment, 1}, asked.of, {}, &asked}, until);
  };
  auto answer = attempt(refund);
  if (answer || refund.original || until.timeout.count() <= 0) return answer;
  const auto core = impl_->forwards() ? impl_->book->share() : impl_->place->core;
  if (!api::needs_history(*core, refund.of, answer.error()) || !log::is_journaled(core->store))
    return answer;
  const auto found = api::find_payment(*core, refund.of, {}, until.timeout);
  if (found && found->record_held) return attempt({refund.of, refund.amount, *found});
  if (found || found.error().code == Code::payment_missing) return answer;
  // Where the search has failed, payment_missing would deny a payment that may well exist.
  const Code cause = found.error().code;
  Error refusal = answer.error();
  if (cause != Code::not_served && cause != Code::past_missing) refusal.code = Code::overrun;
  refusal.detail += refusal.detail.empty() ? "" : ". ";
  refusal.detail += "The history could not be searched: " + found.error().message();
  return refusal;
}

Result<HoldInfo> Session::void_hold(const PaymentId& hold, Until until, std::string_view user) {
  const auto work = [&](Impl::Place& at) { return at.payer.holds().void_hold(hold, user); };
  const auto void_here = [&] {
    return impl_->at_level(until, &HoldInfo::ended, [&] { return impl_->commit(work); });
  };
  return impl_->here_or_forwarded(until.timeout, void_here, [&] {
    return api::VoidCall{hold, std::string(user)};
  });
}

Result<uint64_t> Session::expire_holds() {
  const auto work = [](Impl::Place& at) { return at.payer.holds().expire_all_due(); };
  return impl_->here_or_forwarded(
      api::kForwardTimeout, [&] { return impl_->commit(work); },
      [] { return api::ExpireHoldsCall{}; });
}

Result<void> Session::forget_refunds(Position before) {
  const auto work = [&](Impl::Place& at) { return at.payer.holds().forget_refunds(before); };
  return impl_->here_or_forwarded(
      api::kForwardTimeout, [&] { return impl_->commit(work); },
      [&] { return api::ForgetRefundsCall{before}; });
}

Result<HoldInfo> Book::hold(const PaymentId& id) const {
  const auto core = impl_->view();
  if (core->is_forked()) return Code::forked;
  return api::read_in(*core, book::read_hold(core->store, core->tables, id));
}

Result<std::vector<HoldInfo>> Book::holds(std::optional<Account> account) const {
  const auto core = impl_->view();
  if (core->is_forked()) return Code::forked;
  return api::read_in(*core, book::read_holds(core->store, core->tables, account));
}

Result<book::Refunded> Book::refunded(const PaymentInfo& payment) const {
  const auto core = impl_->view();
  if (core->is_forked()) return Code::forked;
  const book::HoldTable table(core->store, core->tables);
  const auto cell = table.recall(book::HoldKey::of_refunds(payment));
  Result<book::Refunded> sums = cell ? Result(book::refunded_in(*cell)) : cell.error();
  if (payment.position.value < table.refund_floor()) sums = book::refunds_forgotten();
  return api::read_in(*core, std::move(sums));
}

}  // namespace casbook
