#include "book/pay/compound_payer.h"

#include "base/error.h"
#include "book/accounts/accounts.h"
#include "book/accounts/reading.h"
#include "book/ids/long_ids.h"
#include "book/pay/attempt_floors.h"
#include "book/pay/refunds.h"
#include "book/pay/request_prefetch.h"

namespace casbook::book {

using commit::Kind;
using commit::Outcome;

namespace {

Kind record_kind_of(const Compound& request, bool is_refused) {
  if (request.is_list) return is_refused ? Kind::linked_refusal : Kind::linked_payments;
  if (is_refused) return Kind::refusal;
  switch (request.terms_of(0).kind) {
    case PaymentKind::hold:
      return Kind::hold;
    case PaymentKind::hold_change:
      return Kind::hold_change;
    case PaymentKind::hold_void:
      return Kind::hold_void;
    default:
      return Kind::payment;
  }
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

Result<void> CompoundPayer::pay(const Compound& request, std::span<const Guard> guards,
                                std::span<Receipt> receipts) {
  if (!store_.has_later_room()) return needs_upgrade("holds, refunds and linked payments");
  for (size_t p = 0; p < request.payments.size(); ++p)
    prefetch_request(store_, tables_, ids_, request.payments[p], request.terms_of(p));
  if (const auto feature = find_later_feature(request))
    if (auto admitted = admit_long_ids(writer_, tables_, *feature); !admitted) return admitted;
  const auto has_user = [](const Payment& payment) { return !payment.user().empty(); };
  if (std::ranges::any_of(request.payments, has_user)) {
    const auto is_admitted = admit_users(writer_, tables_);
    if (!is_admitted) return is_admitted.error();
    if (!*is_admitted) return pay_without_users(request, guards, receipts);
  }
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

Result<void> CompoundPayer::pay_without_users(Compound request, std::span<const Guard> guards,
                                              std::span<Receipt> receipts) {
  std::vector<Payment> payments(request.payments.begin(), request.payments.end());
  for (Payment& payment : payments) payment.user({});
  request.payments = payments;
  return pay(request, guards, receipts);
}

// The IDs are read last. If a copy of this request commits meanwhile, this one is then replayed
// instead of being refused for the copy's effects.
Result<CompoundPayer::Step> CompoundPayer::attempt(Attempt& now) {
  // [gate] Only bad_argument takes precedence over a closed book.
  if (!(store_.control().gate.load_acquire() & 1)) return store_.closed_code();
  ids_.keep_age(writer_, now.date_ms);
  slots_.begin();
  if (auto planned = plan_.make(now.request, *this); !planned) now.refuse(planned.error());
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

// A hold in the table is replayed even if its ID has left the window.
Result<bool> CompoundPayer::has_placed_hold(const Attempt& now) {
  const Compound& request = now.request;
  for (size_t p = 0; p < request.terms.size(); ++p) {
    if (request.terms[p].kind != PaymentKind::hold) continue;
    homes_.resize(std::max(homes_.size(), p + 1));
    const Payment& hold = request.payments[p];
    const auto found = holds_.table().recall(HoldKey::of_hold(hold.id()), homes_[p],
                                             holds_.table().in_slot(slot_of(hold)));
    if (!found) return found.error();
    if (found->index != 0) return true;
  }
  return false;
}

Result<HoldCell> CompoundPayer::read_hold(const PlannedPayment& step) {
  const PaymentId& id = step.terms->related;
  // Progress: another round follows a commit on the account's holds, this one's or another's.
  for (;;) {
    auto found = slots_.is_placed() && step.terms->kind == PaymentKind::capture
                     ? holds_.table().recall_captured(id, *step.sent)
                     : holds_.table().recall_hold(id, named_slot_);
    if (found && found->is_open()) prefetch_neighbours(store_, tables_, *found);
    if (!found || found->index == 0 || !holds_.is_due(*found)) return found;
    // The expiry is committed, so that a session with another clock gives the same answer.
    if (auto ended = holds_.try_end(*found, HoldState::expired); !ended) return ended.error();
  }
}

uint32_t CompoundPayer::read_ledger(uint32_t account) {
  return peek_traits(store_, tables_, account) & kLedgerMask;
}

Result<PaymentInfo> CompoundPayer::read_original(const Refund& refund) {
  return find_original(store_, tables_, ids_, refund);
}

Result<void> CompoundPayer::read_refunds(PlannedRefunds& refunds) {
  // Read the floor first, because the cell of the sums can be reused once it passes the payment.
  const HoldCell head = holds_.table().read(0);
  if (refunds.original.position.value < head.image.value[kRefundFloor]) return refunds_forgotten();
  if (&refunds == plan_.refunds().data()) floor_version_ = head.image.version;
  const auto own = read_sums(holds_.table(), HoldKey::of_refunds(refunds.original));
  if (!own) return own.error();
  const auto elsewhere = read_moved_refunds(store_, tables_, refunds.original);
  if (!elsewhere) return elsewhere.error();
  refunds.own = *own;
  refunds.elsewhere = *elsewhere;
  refunds.sums = add_sums(own->sums, *elsewhere);
  return {};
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
  set_.describe(record_kind_of(request, is_refused), now.date_ms);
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
    older_.plan(now.request.payments[p].id(), key, now.date_ms, plan, scope);
    if (plan.kind == IdPlan::Kind::raced) return Step::again;
    if (plan.kind == IdPlan::Kind::found) return replay(now);
    if (slots_.is_placed() && holds_.table().has_crossing(now.request.payments[p].id(), slot))
      return now.request.at_payment(still_crossing(), p);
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

Result<void> CompoundPayer::add_refunds(const PlannedRefunds& refunds) {
  SumsCell after = refunds.own;
  std::ranges::transform(refunds.sums, refunds.elsewhere, after.sums.begin(), std::minus());
  return write_sums(holds_, set_, after);
}

Result<void> CompoundPayer::add_hold(const Attempt& now, size_t payment) {
  const Payment& hold = now.request.payments[payment];
  const auto cell = holds_.take_cell(set_, HoldKey::of_hold(hold.id()), homes_[payment]);
  if (!cell) return cell.error();
  holds_.add_open(set_, *cell,
                  {hold, now.request.terms[payment].ttl, kept_contents_[payment], now.date_ms, 0,
                   tag_of_user(hold.user())});
  return holds_.add_id_text(set_, hold.id());
}

// The cells that were found are written first. One whose sums are on disk too counts as free, and
// must not be taken for another key of this commit.
Result<void> CompoundPayer::add_table(const Attempt& now) {
  for (const PlannedHold& hold : plan_.holds())
    holds_.add_update(set_, hold.read, hold.after,
                      hold.ttl.count() != 0 ? std::optional(hold.ttl) : std::nullopt);
  for (const bool is_found : {true, false})
    for (const PlannedRefunds& refunds : plan_.refunds())
      if ((refunds.own.cell.index != 0) == is_found)
        if (auto added = add_refunds(refunds); !added) return added;
  if (!plan_.refunds().empty()) set_.guard(tables_.hold(0), floor_version_);
  for (size_t p = 0; p < now.request.terms.size(); ++p)
    if (now.request.terms[p].kind == PaymentKind::hold)
      if (auto added = add_hold(now, p); !added) return now.request.at_payment(added.error(), p);
  return {};
}

// Guards the cells whose content or absence determined the amounts of a refusal.
void CompoundPayer::guard_table() {
  const auto guard = [this](const HoldCell& cell) {
    set_.guard(tables_.hold(cell.index), cell.image.version);
  };
  for (const PlannedHold& hold : plan_.holds()) guard(hold.read);
  for (const PlannedRefunds& refunds : plan_.refunds())
    guard(refunds.own.cell.index != 0 ? refunds.own.cell : refunds.own.home);
  for (size_t p = 0; p < plan_.payments().size(); ++p)
    if (plan_.payments()[p].terms->kind == PaymentKind::hold) guard(homes_[p]);
}

Result<CompoundPayer::Step> CompoundPayer::commit(const Attempt& now) {
  const Verdict& verdict = now.verdict;
  if (verdict.code != Code{}) {
    balances_.add_refusal(set_, verdict.code);
    guard_table();
  } else {
    if (auto added = add_table(now); !added) return added.error();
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
