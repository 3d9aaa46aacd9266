// Implements the holds, refunds and linked payments of Session and Book.
#include "api/declines.h"
#include "api/forward/session_forwarding.h"
#include "api/payment_search.h"
#include "api/retry_search.h"
#include "book/accounts/reading.h"
#include "book/ids/retry_id.h"
#include "book/pay/file_blocks.h"
#include "book/pay/hold_reading.h"
#include "book/pay/refunded_sums.h"
#include "log/log_reader.h"

namespace casbook {

namespace {

// Returns whether a refund may have got this refusal only because its original has left the ring.
bool needs_history(const api::Core& core, const PaymentId& id, const Error& refusal) {
  if (refusal.code == Code::payment_missing || refusal.code == Code::overrun ||
      refusal.code == Code::past_missing)
    return true;
  if (refusal.code != Code::bad_argument && refusal.code != Code::payment_conflict) return false;
  const auto known = book::look_up(core.store, core.tables, core.ids, id);
  if (!known || !book::may_be_retried(*known)) return false;
  // The refund of a retried order is stored with the retry's ID, so its own retry is a conflict.
  return core.ids.find(book::make_retry_id(id)).has_value();
}

// Searches as Book::find_payment() does, but fails if the record is only delayed.
Result<PaymentInfo> search_original(const api::Core& core, const PaymentId& id, Until until) {
  api::DaemonHistory daemon(core, until.timeout);
  const auto find = [&](const api::PaymentSelector& one) {
    return api::find_payment(core, daemon, one,
                             book::look_up(core.store, core.tables, core.ids, one.id));
  };
  const auto found = api::find_order({id}, find, &api::FoundPayment::payment);
  if (!found) return found.error();
  if (found->has_failed_read() || api::is_record_delayed(*found)) return *found->record_error;
  return found->payment;
}

// Returns the code for a refund whose search has failed. It is transient if the cause can pass.
Code code_for_failed_search(const Error& cause) {
  if (cause.reason == base::Reason::fetching_history) return Code::backpressure;
  return cause.code == Code::past_missing || code_is_transient(cause.code) ? cause.code
                                                                           : Code::overrun;
}

// Returns the payment for which the book has refused a refund, or else the refusal to give.
Result<PaymentInfo> fetch_original(const api::Core& core, const PaymentId& id, Error refusal,
                                   Until until) {
  if (!needs_history(core, id, refusal)) return refusal;
  const api::Lookup found(search_original(core, id, until));
  if (found.is_found() && found->record_held) return *found;
  if (!found.is_unknown()) return refusal;
  // Where the search has failed, payment_missing would deny a payment that may well exist.
  refusal.code = code_for_failed_search(found.error());
  refusal.detail += refusal.detail.empty() ? "" : ". ";
  refusal.detail += "The history could not be searched: " + base::cause_of(found.error());
  return refusal;
}

// Returns whether submit() may have to complete the answer from this host's history.
bool may_search_history(const PaymentTerms& terms) {
  return terms.kind == PaymentKind::refund || terms.balanced != BalancedSide::none;
}

Result<void> check_handles(const api::Core& core, const book::Compound& request) {
  for (uint32_t i = 0; i < request.payments.size(); ++i) {
    const auto valid = core.handles.check(request.payments[i]);
    if (valid) continue;
    Error refusal = valid.error();
    if (request.is_list) refusal.payment = i;
    return refusal;
  }
  return {};
}

// A well-formed request is a bad argument only because of the hold or payment that it names. A
// failover can undo that one, so the refusal must wait for its level like any other.
Error add_judged_position(const api::Core& core, Error refusal) {
  if (refusal.code == Code::bad_argument && refusal.position == 0)
    refusal.position = log::last_position(core.store).value;
  return refusal;
}

}  // namespace

Result<Receipt> Session::Impl::pay_compound(const book::Compound& request, Until until,
                                            std::span<Receipt> receipts) {
  const auto work = [&](Place& at) -> Result<Receipt> {
    if (auto valid = check_handles(*at.core, request); !valid) return valid.error();
    book::Guard guards[book::kLinkedPaymentsMax * kGuardsMax];
    size_t count = 0;
    for (const Payment& payment : request.payments)
      for (uint32_t i = 0; i < payment.guard_count(); ++i)
        guards[count++] = at.guard_of(payment.guards()[i]);
    const auto paid = at.compound_payer().pay(request, {guards, count}, receipts);
    return paid ? Result<Receipt>(receipts[0]) : add_judged_position(*at.core, paid.error());
  };
  if (is_forked()) return Code::forked;
  if (auto sound = book::check_compound(request); !sound)
    return api::count_refusal(*place->core, sound.error());
  const bool must_finish = api::must_end_attempts(*this, until.timeout);
  const auto attempt = [&] {
    return api::attempt_finally(must_finish, *this, request.payments[0],
                                [&] { return commit(work); });
  };
  const auto pay_here = [&] {
    const ResizeWait patience(*this, until.timeout);
    if (level_of(until) == Level::memory) return attempt();
    return at_level(until, &Receipt::position, attempt);
  };
  return anywhere(until.timeout, pay_here, [&](const api::CallOptions& options) -> Result<Receipt> {
    const auto core = api::settle_handles(*book, request.payments, options);
    if (!core) return core.error();
    if (auto valid = check_handles(**core, request); !valid) return valid.error();
    const bool needs_book = std::ranges::any_of(request.terms, may_search_history);
    auto paid = forward(api::call_of(request), needs_book ? options : api::preceding_book(options));
    if (paid) std::copy_n(paid->begin(), std::min(paid->size(), receipts.size()), receipts.begin());
    return api::first_answer(std::move(paid));
  });
}

std::shared_ptr<api::Core> Session::Impl::core_for_history(Until until) const {
  if (until.timeout.count() <= 0 || is_forked()) return nullptr;
  auto core = forwards() ? book->share() : place->core;
  return log::is_journaled(core->store) ? core : nullptr;
}

Result<void> Session::Impl::submit(book::Compound request, Until until,
                                   std::span<Receipt> receipts) {
  const api::SessionEntry entry(user);
  if (!entry) return Code::session_busy;
  const std::span<const PaymentTerms> sent = request.terms;
  std::vector<PaymentTerms> completed;
  // Progress: each further round has the original of one more refund.
  for (;;) {
    const Result<Receipt> answer = pay_compound(request, until, receipts);
    if (answer) break;
    const size_t index = answer.error().payment.value_or(0);
    const PaymentTerms& terms = request.terms_of(index);
    const bool lacks_original = terms.kind == PaymentKind::refund && !terms.original;
    const auto core = lacks_original ? core_for_history(until) : nullptr;
    if (!core) return answer.error();
    const auto original = fetch_original(*core, terms.related, answer.error(), until);
    if (!original) return original.error();
    if (completed.empty()) completed.assign(request.terms.begin(), request.terms.end());
    completed[index].original = *original;
    if (original->id != terms.related) completed[index].related = original->id;
    request.terms = completed;
  }
  for (size_t p = 0; p < sent.size(); ++p) {
    Receipt& receipt = receipts[p];
    const bool lacks_amount = sent[p].balanced != BalancedSide::none && !receipt.moved;
    if (!receipt.replayed || (!lacks_amount && !sent[p].original)) continue;
    const auto core = forwards() ? book->share() : place->core;
    const PaymentId& id = request.payments[p].id();
    // Only an ID that was used twice before the book's conversion can stand for two originals.
    const bool may_search =
        core_for_history(until) && (lacks_amount || core->ids.reuse_horizon() != 0);
    book::SlotCheck slots(core->store, core->tables);
    slots.begin();
    const book::PayerSlot slot = slots.find_payer_slot(request.payments[p]);
    const api::Lookup first(may_search
                                ? api::find_payment(*core, id, receipt.position, until.timeout)
                                : book::look_up(core->store, core->tables, core->ids, id, slot));
    if (first.has_failed()) return api::amount_unknown(first.error());
    // An ID that has moved here has no record, and its original has a position of another group.
    const bool has_record = first.is_found() && first->record_held;
    if (!has_record && book::SlotTable(core->store).head().is_placed()) continue;
    const PaymentInfo made = first.is_found() ? *first : PaymentInfo{.position = receipt.position};
    if (lacks_amount)
      receipt.moved = book::moved_by(made);
    else if (auto same = api::expect_refund_of(BookAccess::wrap(core), *sent[p].original, made);
             !same)
      return request.at_payment(same.error(), p);
  }
  return {};
}

Result<std::vector<Receipt>> Session::Impl::submit_list(const book::Compound& list, Until until) {
  std::vector<Receipt> receipts(std::min<size_t>(list.payments.size(), book::kLinkedPaymentsMax));
  if (auto paid = submit(list, until, receipts); !paid) return paid.error();
  return receipts;
}

Result<std::vector<Receipt>> Session::pay_linked(std::span<const Payment> payments, Until until) {
  return impl_->submit_list(book::Compound::of_list(payments), until);
}

Result<std::vector<Receipt>> Session::submit_linked(std::span<const PaymentRequest> requests,
                                                    Until until) {
  std::vector<Payment> payments;
  std::vector<PaymentTerms> terms;
  payments.reserve(requests.size());
  terms.reserve(requests.size());
  for (const PaymentRequest& request : requests) {
    payments.push_back(request.payment);
    terms.push_back(request.terms);
  }
  return impl_->submit_list(book::Compound::of_list(payments, terms), until);
}

Result<Receipt> Session::submit(const PaymentRequest& request, Until until) {
  if (book::is_plain(request.terms)) return impl_->pay_at_level(request.payment, until);
  return impl_->submit_one(request.payment, request.terms, until);
}

Result<Receipt> Session::Impl::submit_one(const Payment& payment, const PaymentTerms& terms,
                                          Until until) {
  Receipt receipt;
  const auto paid = submit(book::Compound::of_one(payment, terms), until, {&receipt, 1});
  return paid ? Result<Receipt>(receipt) : paid.error();
}

Result<Receipt> Session::hold(const Payment& payment, std::chrono::milliseconds ttl, Until until) {
  return impl_->submit_one(payment, {.kind = PaymentKind::hold, .ttl = ttl}, until);
}

Result<Receipt> Session::capture(const PaymentId& hold, const Payment& payment, Until until) {
  return impl_->submit_one(payment, {PaymentKind::capture, hold}, until);
}

Result<Receipt> Session::refund(const Refund& refund, const Payment& payment, Until until) {
  return submit(PaymentRequest::refund(refund, payment), until);
}

Result<HoldInfo> Session::Impl::void_hold(const PaymentId& hold, Until until, std::string_view by,
                                          book::PayerSlot slot) {
  const auto work = [&](Place& at) { return at.payer.holds().void_hold(hold, by, slot); };
  const auto void_here = [&] {
    return at_level(until, &HoldInfo::ended, [&] {
      return api::attempt_finally(api::must_end_attempts(*this, until.timeout), *this,
                                  Payment(hold), [&] { return commit(work); });
    });
  };
  return here_or_forwarded(until.timeout, void_here,
                           [&] { return api::VoidCall{hold, std::string(by)}; });
}

Result<HoldInfo> Session::void_hold(const PaymentId& hold, Until until, std::string_view user) {
  return impl_->void_hold(hold, until, user, {});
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

Result<void> Session::Impl::write_file_blocks(book::FileBlockKey first, std::string_view bytes,
                                              Until until) {
  const auto work = [&](Place& at) -> Result<Receipt> {
    const auto position =
        book::write_file_blocks(at.writer, at.core->tables, at.payer.holds(), first, bytes);
    return position ? Result(Receipt{*position}) : position.error();
  };
  const auto here = [&] {
    const auto written = at_level(until, &Receipt::position, [&] { return commit(work); });
    return written ? Result<void>() : written.error();
  };
  return here_or_forwarded(until.timeout, here,
                           [&] { return api::FileBlocksCall{first, std::string(bytes)}; });
}

Result<HoldInfo> Book::hold(const PaymentId& id) const {
  if (auto shown = impl_->await_own_writes(); !shown) return shown.error();
  const auto core = impl_->view();
  if (core->is_forked()) return Code::forked;
  return api::read_in(*core, book::read_hold(core->store, core->tables, id));
}

Result<std::vector<HoldInfo>> Book::holds(std::optional<Account> account) const {
  if (auto shown = impl_->await_own_writes(); !shown) return shown.error();
  const auto core = impl_->view();
  if (core->is_forked()) return Code::forked;
  if (account && core->handles.is_stale(*account)) return api::refuse_stale(*core, *account);
  return api::read_in(*core, book::read_holds(core->store, core->tables, account));
}

Result<book::Refunded> Book::refunded(const PaymentInfo& payment) const {
  if (auto shown = impl_->await_own_writes(); !shown) return shown.error();
  const auto core = impl_->view();
  if (core->is_forked()) return Code::forked;
  const book::HoldTable table(core->store, core->tables);
  const auto own = book::read_sums(table, book::HoldKey::of_refunds(payment));
  auto sums = own ? book::read_moved_refunds(core->store, core->tables, payment) : own.error();
  if (sums) *sums = book::add_sums(*sums, own->sums);
  // A stored record of a credit from another group may have only these two of its postings.
  if (sums && payment.posting_count == 2 && book::is_booked_elsewhere(payment, 0))
    (*sums)[0] = (*sums)[1];
  if (auto here = book::check_sums_are_here(core->store, core->tables, payment); !here)
    sums = here.error();
  if (payment.position.value < table.refund_floor()) sums = book::refunds_forgotten();
  return api::read_in(*core, std::move(sums));
}

}  // namespace casbook
