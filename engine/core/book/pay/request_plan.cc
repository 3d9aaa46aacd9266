#include "book/pay/request_plan.h"

#include "base/assert.h"

namespace casbook::book {

namespace {

HoldEffect effect_of_placing(const Payment& hold) {
  CASBOOK_ASSERT(hold.posting_count() == 1);
  const Posting& debit = hold.postings()[0];
  return {.account = debit.account, .held_change = debit.amount, .amount = debit.amount};
}

Result<HoldEffect> judge_hold_step(const HoldCell& hold, const PlannedPayment& planned) {
  const PaymentTerms& terms = *planned.terms;
  if (auto open = expect_open(hold, terms.related); !open) return open.error();
  if (terms.kind == PaymentKind::capture)
    return judge_capture(hold, *planned.sent, terms.keeps_hold);
  if (terms.kind == PaymentKind::hold_change) return judge_change(hold, terms.amount);
  return effect_of_return(hold);
}

void advance_hold(PlannedHold& hold, const PlannedPayment& planned) {
  const PaymentTerms& terms = *planned.terms;
  const HoldState state = hold_state_after(terms.kind, terms.keeps_hold, planned.hold);
  uint64_t* const words = hold.after.image.value;
  words[kHoldInfo] = with_state(words[kHoldInfo], state);
  words[kHoldAmount] = static_cast<uint64_t>(planned.hold.amount);
  words[kHoldCaptured] = static_cast<uint64_t>(planned.hold.captured);
  if (terms.ttl.count() != 0) hold.ttl = terms.ttl;
}

}  // namespace

Result<void> RequestPlan::make(const Compound& request, PlanSource& source) {
  payments_.clear();
  holds_.clear();
  refunds_.clear();
  for (size_t p = 0; p < request.payments.size(); ++p)
    payments_.emplace_back(request.payments[p], request.terms_of(p));
  for (size_t p = 0; p < request.terms.size(); ++p) {
    PlannedPayment& planned = payments_[p];
    const PaymentKind kind = planned.terms->kind;
    Result<void> done;
    if (kind == PaymentKind::hold) planned.hold = effect_of_placing(*planned.sent);
    if (kind == PaymentKind::refund) done = plan_refund(planned, source);
    if (is_step_of_hold(kind)) done = plan_hold_step(planned, source);
    if (!done) return request.at_payment(done.error(), p);
  }
  return {};
}

Result<PlannedHold*> RequestPlan::find_hold(const PlannedPayment& step, PlanSource& source) {
  const PaymentId& id = step.terms->related;

  const auto cell = source.read_hold(step);
  if (!cell) return cell.error();
  if (cell->index == 0) return hold_missing(id);
  for (PlannedHold& known : holds_)
    if (known.id == id && known.read.account() == cell->account()) return &known;
  return &holds_.emplace_back(id, *cell);
}

Result<void> RequestPlan::plan_hold_step(PlannedPayment& planned, PlanSource& source) {
  const auto found = find_hold(planned, source);
  if (!found) return found.error();
  PlannedHold& hold = **found;
  const auto effect = judge_hold_step(hold.after, planned);
  if (effect) planned.hold = *effect;
  planned.hold.account = {hold.read.account(), source.read_ledger(hold.read.account())};
  // Also for a refusal, which only the group that serves the account may give.
  if (planned.terms->kind != PaymentKind::capture) {
    const Posting posting = posting_of(planned.hold);
    planned.made = with_postings(*planned.sent, {&posting, 1});
  }
  if (effect) {
    advance_hold(hold, planned);
    return {};
  }
  if (!hold.read.is_open() || hold.after.is_open()) return effect.error();
  return Error{.code = Code::hold_ended, .detail = "an earlier payment of the list ends the hold"};
}

Result<void> RequestPlan::plan_refund(PlannedPayment& planned, PlanSource& source) {
  const Refund refund = refund_of(*planned.terms);
  const auto original = source.read_original(refund);
  if (!original) return original.error();
  auto refunds = std::ranges::find_if(refunds_, [&](const PlannedRefunds& other) {
    return other.original.id == original->id && other.original.position == original->position;
  });
  if (refunds == refunds_.end()) {
    refunds = refunds_.emplace(refunds, *original);
    if (auto read = source.read_refunds(*refunds); !read) return read;
  }
  Payment payment = *planned.sent;
  if (auto added = add_refund(*original, refund, payment, refunds->sums); !added) return added;
  planned.made = payment;
  planned.original_lsn = original->position.lsn();
  return {};
}

}  // namespace casbook::book
