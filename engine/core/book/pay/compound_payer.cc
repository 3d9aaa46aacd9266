#include "book/pay/compound_payer.h"

#include "base/error.h"
#include "book/accounts/accounts.h"
#include "book/pay/attempt_floors.h"
#include "book/pay/foreign_ids.h"
#include "book/pay/request_prefetch.h"

namespace casbook::book {

using commit::Kind;
using commit::Outcome;

namespace {

Kind choose_record_kind(const Compound& request, bool is_refused) {
  if (request.is_list) return is_refused ? Kind::linked_refusal : Kind::linked_payments;
  return is_refused ? Kind::refusal : record_kind_of(request.terms_of(0));
}

// A refund without postings that names no account may have been sent for any payee before. If it
// was not, its ID belongs to its first debit.
PayerSlot choose_refund_slot(const HoldTable& table, const PaymentIds& ids, const SlotCheck& slots,
                             const RequestPlan& plan) {
  const Payment& refund = plan.payments()[0].payment();
  PayerSlot chosen = slots.find_payer_slot(refund);
  for (const Posting& posting : postings_of(plan.refunds()[0].original)) {
    if (posting.side != Side::credit) continue;
    const PayerSlot slot = table.slot_of_account(posting.account.index);
    if (ids.find(refund.id(), slots.scope_of(slot))) return slot;
    if (!chosen) chosen = slot;
  }
  return chosen;
}

}  // namespace

void CompoundPayer::Attempt::refuse(Error error) {
  if (!refusal || error.code < refusal->code) refusal = std::move(error);
}

void CompoundPayer::prefetch(const Payment& payment, const PaymentTerms& terms,
                             PaymentIds::Key& key) const {
  prefetch_request(store_, tables_, ids_, payment, terms, key);
}

Result<void> CompoundPayer::pay(const Compound& request, std::span<const Guard> guards,
                                std::span<Receipt> receipts) {
  PaymentIds::Key last_key;
  for (size_t p = 0; !request.prefetched && p < request.payments.size(); ++p)
    prefetch(request.payments[p], request.terms_of(p), last_key);
  const PaymentIds::Key& key = request.prefetched ? *request.prefetched : last_key;
  if (common_.try_pay(request, guards, key, receipts[0])) return {};
  for (size_t p = 0; p < request.payments.size(); ++p) contents_[p] = content_of(request, p);
  balances_.clear();
  named_slot_ = request.slot;
  // Progress: each further attempt follows another commit on a cell of this one.
  for (;;) {
    Attempt now{request, guards, receipts, base::wall_clock_ms()};
    const auto step = attempt(now);
    if (!step) return step.error();
    if (*step == Step::answered) return {};
  }
}

// The IDs are read last. If a copy of this request commits meanwhile, this one is then replayed
// instead of being refused for the copy's effects.
Result<CompoundPayer::Step> CompoundPayer::attempt(Attempt& now) {
  // [gate] Only bad_argument takes precedence over a closed book.
  if (!(store_.control().gate.load_acquire() & 1)) return store_.closed_code();
  ids_.keep_age(writer_, now.date_ms);
  slots_.begin();
  if (auto planned = plan_.read(now.request, slots_.is_placed(), named_slot_); !planned)
    now.refuse(planned.error());
  if (slots_.is_placed() && !now.request.slot && !now.request.is_list && !plan_.refunds().empty())
    named_slot_ = choose_refund_slot(holds_.table(), ids_, slots_, plan_);
  choose_contents(now);
  const Result<bool> was_placed = has_placed_hold(now);
  if (!was_placed) return was_placed.error();
  if (*was_placed) return replay(now);
  judge(now);
  // A book that has joined a cluster meanwhile may have named the accounts before they were read.
  if (!slots_.is_member() && SlotTable(store_).head().is_member()) return Step::again;
  set_.clear();
  slots_.add_to(set_);
  add_notes(now);
  if (!now.refusal) add_guards(set_, now.guards);
  if (auto step = add_ids(now); !step || *step != Step::go_on) return step;
  if (now.refusal && now.refusal->code != Code::account_not_empty) return *now.refusal;
  const Result<bool> was_due =
      expire_needed_hold(plan_.payments(), now.verdict,
                         [&](uint32_t index) { return holds_.expire_first_due(index); });
  if (!was_due) return was_due.error();
  if (*was_due) return Step::again;
  if (now.refusal) return *now.refusal;
  for (const Payment& payment : now.request.payments)
    if (is_stamp_stale(writer_, tables_, payment.id())) return stale_stamp_error(store_);
  return commit(now);
}

// The hash comes from the request as it was sent. If that names no slot, the booked postings do.
void CompoundPayer::choose_contents(const Attempt& now) {
  const Compound& request = now.request;
  for (size_t p = 0; p < request.payments.size(); ++p) {
    uint64_t& kept = kept_contents_[p] = contents_[p];
    if (!slots_.is_placed()) continue;
    kept = placed_content(store_, tables_, request.payments[p], relation_of(request.terms_of(p)));
    if (const PayerSlot slot = slot_of(request.payments[p]))
      kept = (kept & kContentHashMask) | uint64_t{*slot} << kContentSlotShift;
    else if (const std::optional<Payment>& made = plan_.payments()[p].made)
      kept =
          (kept & kContentHashMask) | (placed_content(store_, tables_, *made) & ~kContentHashMask);
  }
}

// A hold in the table is replayed even if its ID was lost before a conversion.
Result<bool> CompoundPayer::has_placed_hold(const Attempt& now) {
  const Compound& request = now.request;
  for (size_t p = 0; p < request.terms.size(); ++p) {
    if (request.terms[p].kind != PaymentKind::hold) continue;
    Result<bool> found = plan_.is_placed_already(p, slot_of(request.payments[p]));
    if (!found || *found) return found;
  }
  return false;
}

void CompoundPayer::judge(Attempt& now) {
  const auto payments = plan_.payments();
  if (!now.refusal) now.verdict = balances_.judge(payments);
  if (const Verdict& verdict = now.verdict; verdict.code != Code{} && !is_recorded(verdict.code))
    now.refuse(now.request.at_payment(
        at_posting({.code = verdict.code}, payments[verdict.payment].payment(), verdict.posting),
        verdict.payment));
  auto guards = now.guards;
  for (size_t p = 0; p < payments.size(); ++p) {
    if (auto admitted = slots_.admit(payments[p].payment()); !admitted)
      now.refuse(now.request.at_payment(admitted.error(), p));
    const uint32_t count = payments[p].sent->guard_count();
    if (const Code code = check_guards(writer_, guards.first(count)); code != Code{})
      now.refuse(now.request.at_payment({.code = code}, p));
    guards = guards.subspan(count);
  }
}

void CompoundPayer::add_notes(const Attempt& now) {
  const Compound& request = now.request;
  const bool is_refused = now.verdict.code != Code{};
  set_.describe(choose_record_kind(request, is_refused), now.date_ms);
  if (request.is_list) set_.note(request.payments.size());
  for (size_t p = 0; p < request.payments.size(); ++p) {
    const PlannedPayment& planned = plan_.payments()[p];
    PaymentContent content;
    content.take(planned.payment());
    note_payment(set_, planned.payment(), content, now.answer_of(p),
                 {.terms = *planned.terms,
                  .hold = is_refused ? HoldEffect{} : planned.hold,
                  .asked = planned.asked(),
                  .is_in_list = request.is_list,
                  .previous = p == 0 ? nullptr : &request.payments[p - 1],
                  .original_lsn = planned.original_lsn});
  }
}

Result<CompoundPayer::Step> CompoundPayer::add_ids(Attempt& now) {
  const size_t reserved = balances_.entries() + count_table_entries(now.request);
  for (size_t p = 0; p < now.request.payments.size(); ++p) {
    PaymentIds::Key key;
    ids_.make_key(now.request.payments[p].id(), key);
    id_set_.clear();
    const PayerSlot slot = slot_of(now.request.payments[p]);
    const IdScope scope = slots_.scope_of(slot);
    IdPlan plan =
        p == 0 ? ids_.plan(writer_.executor(), key, now.date_ms, id_set_, scope)
               : ids_.plan_behind(set_, writer_.executor(), key, now.date_ms, id_set_, scope);
    if (plan.kind == IdPlan::Kind::raced) return Step::again;
    if (plan.kind == IdPlan::Kind::found) return replay(now);
    if (slots_.is_placed() && holds_.table().has_crossing(now.request.payments[p].id(), slot))
      return now.request.at_payment(still_crossing(), p);
    if (auto unused = check_foreign_use(ids_, slots_, now.request.payments[p].id(), slot); !unused)
      now.refuse(now.request.at_payment(unused.error(), p));
    slots_.judge_date(key, plan);
    if (plan.kind == IdPlan::Kind::fresh) {
      ids_.insert(id_set_, now.answer_of(p), kept_contents_[p], now.date_ms);
      if (set_.has_room(id_set_.entries().size() + reserved, 0)) {
        set_.merge(id_set_);
        continue;
      }
    }
    const Error refusal = plan.kind == IdPlan::Kind::too_old ? Error{.code = Code::payment_too_old}
                          : plan.kind == IdPlan::Kind::from_future
                              ? Error{.code = Code::payment_from_future}
                              : window_full(writer_, tables_);
    now.refuse(now.request.at_payment(refusal, p));
  }
  return Step::go_on;
}

Result<CompoundPayer::Step> CompoundPayer::commit(const Attempt& now) {
  const Verdict& verdict = now.verdict;
  if (verdict.code != Code{}) {
    balances_.add_refusal(set_, verdict.code);
    plan_.add_guards(set_);
  } else {
    if (auto added = plan_.add_changes(now.request, kept_contents_, set_); !added)
      return added.error();
    balances_.add_changes(set_);
  }
  base::fault_point(base::FaultPoint::payment_planned);
  const commit::CommitResult result = writer_.commit(set_);
  if (result.outcome == Outcome::conflict || result.outcome == Outcome::refused) return Step::again;
  if (result.outcome != Outcome::committed) return failure_of(store_, result.outcome);
  base::fault_point(base::FaultPoint::payment_committed);
  log::count_payments(set_, store_.session(writer_.session()));
  if (verdict.code == Code{}) {
    balances_.fill(plan_.payments(), set_, result, now.receipts);
    return Step::answered;
  }
  const Error refusal{
      .code = verdict.code, .position = result.position, .time_ms = now.date_ms, .recorded = true};
  return now.request.at_payment(
      at_posting(refusal, plan_.payments()[verdict.payment].payment(), verdict.posting),
      verdict.payment);
}

std::optional<IdAnswer> CompoundPayer::find_answer(const Attempt& now, size_t payment) const {
  const Payment& sent = now.request.payments[payment];
  const PaymentId& id = sent.id();
  if (now.request.terms_of(payment).kind == PaymentKind::hold) {
    const auto hold =
        holds_.table().recall(HoldKey::of_hold(id), holds_.table().in_slot(slot_of(sent)));
    if (!hold) return IdAnswer{.code = kUnreadable};
    if (hold->index != 0) {
      IdAnswer answer = answer_of_hold(*hold);
      if (is_same_older_hold(slots_.head(), *hold, sent, kept_contents_[payment]))
        answer.content = contents_[payment];
      return answer;
    }
  }
  const auto found = ids_.find(id, slots_.scope_of(slot_of(sent)));
  if (!found) return found;
  PaymentIds::Key key;
  ids_.make_key(id, key);
  return slots_.recognise(ids_, key, *found, contents_[payment], kept_contents_[payment]);
}

// One id was found. All are looked up again: the list may have committed after the first was read.
Result<CompoundPayer::Step> CompoundPayer::replay(const Attempt& now) const {
  std::optional<IdAnswer> room[kLinkedPaymentsMax];
  const std::span answers(room, now.request.payments.size());
  for (size_t p = 0; p < answers.size(); ++p) answers[p] = find_answer(now, p);
  if (std::ranges::none_of(answers, &std::optional<IdAnswer>::has_value))
    return Step::again;  // evicted meanwhile
  if (auto together = check_answered_together(answers, slots_.is_placed()); !together) {
    if (together.error().code == Code::backpressure) return together.error();
    // The other ids of the list may have moved to another group with their payers.
    if (now.refusal && is_slot_refusal(*now.refusal)) return *now.refusal;
    const IdAnswer& known = *answers[*together.error().payment];
    for (size_t p = 0; p < answers.size(); ++p)
      if (auto comparable = slots_.check_comparable(plan_.payments()[p].payment(), known);
          !comparable)
        return now.request.at_payment(comparable.error(), p);
    return together.error();
  }
  Result<Step> first = Step::answered;
  for (size_t p = 0; p < answers.size(); ++p) {
    const auto step = replay_one(now, p, *answers[p]);
    if (!step && (first || step.error().code < first.error().code)) first = step;
  }
  return first;
}

Result<CompoundPayer::Step> CompoundPayer::replay_one(const Attempt& now, size_t payment,
                                                      const IdAnswer& answer) const {
  const Compound& request = now.request;
  if (auto comparable = slots_.check_comparable(request.payments[payment], answer); !comparable)
    return request.at_payment(comparable.error(), payment);
  PaymentIds::Key key;
  ids_.make_key(request.payments[payment].id(), key);
  const auto receipt = answer_again(
      store_, tables_, {request.payments[payment], contents_[payment], request.terms_of(payment)},
      slots_.recognise(ids_, key, answer, contents_[payment], kept_contents_[payment]));
  if (!receipt) return request.at_payment(receipt.error(), payment);
  now.receipts[payment] = *receipt;
  return Step::answered;
}

}  // namespace casbook::book
