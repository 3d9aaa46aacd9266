#include "book/pay/compound_payer.h"

#include "base/error.h"
#include "book/accounts/accounts.h"
#include "book/ids/long_ids.h"
#include "book/pay/crossings.h"
#include "book/pay/refunds.h"

namespace casbook::book {

using commit::Kind;
using commit::Outcome;

void CompoundPayer::Attempt::refuse(Error error) {
  if (!refusal || error.code < refusal->code) refusal = std::move(error);
}

Result<void> CompoundPayer::pay(const Compound& request, std::span<const Guard> guards,
                                std::span<Receipt> receipts) {
  if (!store_.has_later_room()) return needs_upgrade("holds, refunds and linked payments");
  const auto has_long_id = [](const Payment& payment) { return payment.id().value.has_digest(); };
  if (std::ranges::any_of(request.payments, has_long_id))
    if (auto admitted = admit_long_ids(writer_, tables_); !admitted) return admitted;
  const auto has_user = [](const Payment& payment) { return !payment.user().empty(); };
  if (std::ranges::any_of(request.payments, has_user)) {
    const auto is_admitted = admit_users(writer_, tables_);
    if (!is_admitted) return is_admitted.error();
    if (!*is_admitted) return pay_without_users(request, guards, receipts);
  }
  for (size_t p = 0; p < request.payments.size(); ++p) contents_[p] = content_of(request, p);
  balances_.clear();
  // Progress: each further attempt follows another commit on a cell of this one.
  for (;;) {
    Attempt now{request, guards, receipts, request.payments, base::wall_clock_ms()};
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

// The ids are read last: where the same request commits meanwhile, what it has changed is then no
// reason to refuse this one.
Result<CompoundPayer::Step> CompoundPayer::attempt(Attempt& now) {
  const auto goes_on = [](const Result<Step>& step) { return step && *step == Step::go_on; };
  // [gate] Before everything but bad arguments.
  if (!(store_.control().gate.load_acquire() & 1)) return store_.closed_code();
  ids_.keep_age(writer_, now.date_ms);
  slots_.begin();
  choose_contents(now);
  if (now.request.kind == PaymentKind::hold)
    if (auto step = read_hold(now); !goes_on(step)) return step;
  if (now.request.kind == PaymentKind::capture)
    if (auto step = read_captured(now); !goes_on(step)) return step;
  if (now.request.kind == PaymentKind::refund)
    if (auto read = read_refunded(now); !read) now.refuse(read.error());
  if (now.request.refund) choose_contents(now);  // by now it has its postings
  judge(now);
  // A book that has joined a cluster meanwhile may have named the accounts before they were read.
  if (!slots_.is_member() && SlotTable(store_).head().is_member()) return Step::again;
  set_.clear();
  slots_.add_to(set_);
  add_notes(now);
  if (!now.refusal) add_guards(set_, now.guards);
  if (auto step = add_ids(now); !goes_on(step)) return step;
  if (now.refusal) return *now.refusal;
  if (now.verdict.code == Code::insufficient_available) {
    const Posting& debit = now.payments[now.verdict.payment].postings()[now.verdict.posting];
    const auto was_due = holds_.expire_first_due(debit.account.index);
    if (!was_due) return was_due.error();
    if (*was_due) return Step::again;
  }
  return commit(now);
}

// The hash is of the request as it was sent, the slot of the payment as it is made.
void CompoundPayer::choose_contents(const Attempt& now) {
  const Compound& request = now.request;
  for (size_t p = 0; p < request.payments.size(); ++p) {
    uint64_t& kept = kept_contents_[p] = request.payee ? request.payee->content : contents_[p];
    if (!slots_.is_placed() || request.payee) continue;
    kept = placed_content(store_, tables_, request.payments[p], relation_of(request));
    if (request.refund && now.payments[p].posting_count() <= kPostingsMax)
      kept = (kept & kContentHashMask) |
             (placed_content(store_, tables_, now.payments[p]) & ~kContentHashMask);
  }
}

// The table answers for a hold that it has, also when its id has long left the window.
Result<CompoundPayer::Step> CompoundPayer::read_hold(Attempt& now) {
  const Payment& payment = now.payments[0];
  now.held = change_of_hold(payment);
  const auto found = holds_.table().recall(HoldKey::of_hold(payment.id()), now.home);
  if (!found) return found.error();
  if (found->index == 0) return Step::go_on;
  IdAnswer answer = answer_of_hold(*found);
  if (is_same_older_hold(slots_.head(), *found, payment, kept_contents_[0]))
    answer.content = contents_[0];
  return replay_one(now, 0, answer);
}

Result<CompoundPayer::Step> CompoundPayer::read_captured(Attempt& now) {
  const auto found = holds_.table().recall(HoldKey::of_hold(now.request.related));
  if (!found) return found.error();
  const HoldCell& hold = now.cell = *found;
  // By a commit, so that the answer stays whatever another session's clock says.
  if (hold.index != 0 && holds_.is_due(hold)) {
    const auto ended = holds_.try_end(hold, HoldState::expired);
    return ended ? Result<Step>(Step::again) : ended.error();
  }
  const auto released = judge_capture(hold, now.request.related, now.payments[0]);
  if (released)
    now.held = *released;
  else
    now.refuse(released.error());
  return Step::go_on;
}

Result<void> CompoundPayer::read_refunded(Attempt& now) {
  const Refund& refund = *now.request.refund;
  const auto original = find_original(store_, tables_, ids_, refund);
  if (!original) return original.error();
  // Before the sums, whose cell another key may take as soon as the floor has passed the payment.
  const HoldCell head = holds_.table().read(0);
  if (original->position.value < head.image.value[kRefundFloor]) return refunds_forgotten();
  refund_.floor_version = head.image.version;
  refund_.key = HoldKey::of_refunds(*original);
  const auto sums = holds_.table().recall(refund_.key, now.home);
  if (!sums) return sums.error();
  refund_.sums = refunded_in(*sums);
  // Sums from the disk get a new cell. That commit writes the home, as it was read before them.
  if (sums->index != HoldCell::kOnDisk) now.cell = *sums;
  refund_.payment = now.payments[0];
  if (auto added = add_refund(*original, refund, refund_.payment, refund_.sums); !added)
    return added;
  now.payments = {&refund_.payment, 1};
  return {};
}

void CompoundPayer::judge(Attempt& now) {
  if (!now.refusal) now.verdict = balances_.judge(now.payments, now.held);
  if (const Verdict& verdict = now.verdict; verdict.code != Code{} && !is_recorded(verdict.code))
    now.refuse(now.request.at_payment(
        at_posting({.code = verdict.code}, now.payments[verdict.payment], verdict.posting),
        verdict.payment));
  auto guards = now.guards;
  for (size_t p = 0; p < now.payments.size(); ++p) {
    if (auto admitted = slots_.admit(now.payments[p]); !admitted)
      now.refuse(now.request.at_payment(admitted.error(), p));
    const uint32_t count = now.payments[p].guard_count();
    if (const Code code = check_guards(writer_, guards.first(count)); code != Code{})
      now.refuse(now.request.at_payment({.code = code}, p));
    guards = guards.subspan(count);
  }
}

void CompoundPayer::add_notes(const Attempt& now) {
  const Compound& request = now.request;
  const bool is_refused = now.verdict.code != Code{};
  if (request.is_list()) {
    set_.describe(is_refused ? Kind::linked_refusal : Kind::linked_payments, now.date_ms);
    set_.note(now.payments.size());
  } else {
    const Kind done = request.kind == PaymentKind::hold ? Kind::hold : Kind::payment;
    set_.describe(is_refused ? Kind::refusal : done, now.date_ms);
  }
  for (size_t p = 0; p < now.payments.size(); ++p) {
    PaymentContent content;
    content.take(now.payments[p]);
    note_payment(set_, now.payments[p], content, now.answer_of(p),
                 {request.kind, &request.related, p == 0 ? nullptr : &now.payments[p - 1]});
  }
  if (request.kind == PaymentKind::hold) set_.note(static_cast<uint64_t>(request.ttl.count()));
}

Result<CompoundPayer::Step> CompoundPayer::add_ids(Attempt& now) {
  for (size_t p = 0; p < now.payments.size(); ++p) {
    PaymentIds::Key key;
    ids_.make_key(now.payments[p].id(), key);
    id_set_.clear();
    IdPlan plan = ids_.plan_behind(set_, writer_.executor(), key, now.date_ms, id_set_);
    older_.plan(now.payments[p].id(), key, now.date_ms, plan);
    if (plan.kind == IdPlan::Kind::raced) return Step::again;
    if (plan.kind == IdPlan::Kind::found) return replay(now);
    if (slots_.is_placed() && holds_.table().has_crossing(now.payments[p].id()))
      return now.request.at_payment(still_crossing(), p);
    slots_.judge_date(key, plan);
    if (plan.kind == IdPlan::Kind::fresh) {
      const bool is_crossing = now.request.payee && now.answer_of(p) == 0;
      ids_.insert(id_set_, is_crossing ? kCrossing : now.answer_of(p), kept_contents_[p],
                  now.date_ms);
      if (set_.has_room(id_set_.entries().size() + balances_.entries(), 0)) {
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

Result<void> CompoundPayer::add_table(const Attempt& now) {
  const Payment& payment = now.payments[0];
  if (now.request.kind == PaymentKind::capture) {
    holds_.add_end(set_, now.cell, HoldState::captured, now.date_ms);
    holds_.put(set_, now.cell, kHoldCaptured,
               static_cast<uint64_t>(-net_of(postings_of(payment), now.cell.account())));
    return {};
  }
  const bool is_hold = now.request.kind == PaymentKind::hold, is_new = now.cell.index == 0;
  const HoldKey key = is_hold ? HoldKey::of_hold(payment.id()) : refund_.key;
  const Room room = now.request.payee ? Room::of_crossings : Room::all;
  const Result<HoldCell> cell = is_new ? holds_.take_cell(set_, key, now.home, room) : now.cell;
  if (!cell) return cell.error();
  if (is_hold) {
    const Payee* const payee = now.request.payee;
    holds_.add_open(set_, *cell,
                    {payment, now.request.ttl, kept_contents_[0], now.date_ms,
                     payee ? payee->group : 0, payee ? 0 : tag_of_user(payment.user())});
    if (auto added = holds_.add_id_text(set_, payment.id(), room); !added) return added;
    return payee ? add_order(holds_, set_, payment, payee->account) : Result<void>();
  }
  // Also if they are unchanged: a run can then be rebuilt from this record alone.
  holds_.put(set_, *cell, kHoldInfo, kRefundsState);
  for (uint32_t i = 0; i < 2; ++i) holds_.put(set_, *cell, kHoldKey + i, key.words[i]);
  for (uint32_t i = 0; i < refund_.sums.size(); ++i)
    if (refund_.sums[i] != 0)
      holds_.put(set_, *cell, kRefunded + i, static_cast<uint64_t>(refund_.sums[i]));
  set_.guard(tables_.hold(0), refund_.floor_version);
  return {};
}

Result<CompoundPayer::Step> CompoundPayer::commit(const Attempt& now) {
  const Verdict& verdict = now.verdict;
  if (verdict.code != Code{}) {
    balances_.add_refusal(set_, verdict.code);
    // The amounts that it is refused for follow from that cell, or from there being none.
    if (const HoldCell& read = now.cell.index != 0 ? now.cell : now.home; read.index != 0)
      set_.guard(tables_.hold(read.index), read.image.version);
  } else {
    if (!now.request.is_list())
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
    balances_.fill(now.payments, set_, result, now.receipts);
    return Step::answered;
  }
  const Error refusal{
      .code = verdict.code, .position = result.position, .time_ms = now.date_ms, .recorded = true};
  return now.request.at_payment(at_posting(refusal, now.payments[verdict.payment], verdict.posting),
                                verdict.payment);
}

// Prefers the answer of the payment's own slot: a payer of another slot may have used the id too.
std::optional<IdAnswer> CompoundPayer::find_answer(const Attempt& now, size_t payment) const {
  const PaymentId& id = now.payments[payment].id();
  const auto found = ids_.find(id);
  if (!found) return found;
  PaymentIds::Key key;
  ids_.make_key(id, key);
  return slots_.recognise(ids_, key, *found, contents_[payment], kept_contents_[payment]);
}

// One id was found. All are looked up again: the list may have committed after the first was read.
Result<CompoundPayer::Step> CompoundPayer::replay(const Attempt& now) const {
  std::optional<IdAnswer> room[kLinkedPaymentsMax];
  const std::span answers(room, now.payments.size());
  for (size_t p = 0; p < answers.size(); ++p) answers[p] = find_answer(now, p);
  if (std::ranges::none_of(answers, &std::optional<IdAnswer>::has_value))
    return Step::again;  // evicted meanwhile
  if (auto together = check_answered_together(answers, slots_.is_placed()); !together) {
    if (together.error().code == Code::backpressure) return together.error();
    // The other ids of the list may have moved to another group with their payers.
    if (now.refusal && is_slot_refusal(*now.refusal)) return *now.refusal;
    const IdAnswer& known = *answers[*together.error().payment];
    for (size_t p = 0; p < answers.size(); ++p)
      if (auto comparable = slots_.check_comparable(now.payments[p], known); !comparable)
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
      store_, tables_,
      {request.payments[payment], contents_[payment], request.kind, request.related},
      slots_.recognise(ids_, key, answer, contents_[payment], kept_contents_[payment]));
  if (!receipt) return request.at_payment(receipt.error(), payment);
  now.receipts[payment] = *receipt;
  return Step::answered;
}

}  // namespace casbook::book
