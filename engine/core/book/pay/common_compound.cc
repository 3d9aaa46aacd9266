#include "book/pay/common_compound.h"

#include "base/assert.h"
#include "base/clock.h"
#include "base/inlining.h"
#include "book/pay/attempt_floors.h"
#include "book/pay/pay.h"
#include "book/pay/running_balances.h"

namespace casbook::book {

namespace {

// After this many conflicts, the general path takes over. It cannot starve on a busy account.
constexpr uint32_t kCommonAttemptsMax = 2;

}  // namespace

commit::Kind record_kind_of(const PaymentTerms& terms) {
  switch (terms.kind) {
    case PaymentKind::hold:
      return commit::Kind::hold;
    case PaymentKind::hold_change:
      return commit::Kind::hold_change;
    case PaymentKind::hold_void:
      return commit::Kind::hold_void;
    default:
      return commit::Kind::payment;
  }
}

bool CommonCompoundPayer::try_pay(const Compound& request, std::span<const Guard> guards,
                                  const PaymentIds::Key& key, Receipt& receipt) {
  const PaymentTerms& terms = request.terms_of(0);
  if (request.is_list || terms.kind == PaymentKind::payment || base::tuning.begin_slow != 0)
    return false;
  CASBOOK_ASSERT(request.payments.size() == 1);
  content_.take(request.payments[0]);
  content_.relate(relation_of(terms));
  for (uint32_t i = 0; i < kCommonAttemptsMax; ++i) {
    const CommonPayer::Paid paid = attempt(request, guards, key, receipt);
    if (paid != CommonPayer::Paid::lost) return paid == CommonPayer::Paid::yes;
  }
  return false;
}

CommonPayer::Paid CommonCompoundPayer::attempt(const Compound& request,
                                               std::span<const Guard> guards,
                                               const PaymentIds::Key& key, Receipt& receipt) {
  using enum CommonPayer::Paid;
  const commit::Store& store = writer_.store();
  // A book that joins a sharded deployment later names each account, which changes its cell.
  if (!(store.control().gate.load_acquire() & 1) || SlotTable(store).version() != 0)  // [gate]
    return not_common;
  const int64_t now_ms = base::wall_clock_ms();
  ids_.keep_age(writer_, now_ms);
  if (!plan_.read(request, false, {})) return not_common;
  const PlannedPayment& planned = plan_.payments()[0];
  if (planned.terms->kind == PaymentKind::hold && !plan_.is_surely_new(0)) return not_common;

  set_.clear();
  set_.describe(record_kind_of(*planned.terms), now_ms);
  if (!try_add_accounts(planned) || check_guards(writer_, guards) != Code{}) return not_common;
  if (ids_.plan(writer_.executor(), key, now_ms, set_).kind != IdPlan::Kind::fresh ||
      is_stamp_stale(writer_, tables_, planned.sent->id()))
    return not_common;
  const uint64_t content = content_.hash();
  ids_.insert(set_, 0, content, now_ms);
  add_guards(set_, guards);
  if (!plan_.add_changes(request, &content, set_)) return not_common;
  add_notes(planned);

  base::fault_point(base::FaultPoint::payment_planned);
  const commit::CommitResult result = writer_.commit(set_);
  if (result.outcome == commit::Outcome::conflict) return lost;
  if (result.outcome != commit::Outcome::committed) return not_common;
  base::fault_point(base::FaultPoint::payment_committed);
  log::count_payments(set_, store.session(writer_.session()));
  receipt = {.position = {result.position},
             .time_ms = now_ms,
             .balances_known = true,
             .balance_count = planned.payment().posting_count(),
             .available = available_};
  return yes;
}

// Judges the accounts, and adds their changes in the order of their indexes.
[[CASBOOK_FLATTEN]] bool CommonCompoundPayer::try_add_accounts(const PlannedPayment& planned) {
  const auto postings = postings_of(planned.payment());
  available_ = {};
  uint64_t next_account = 0;
  for (size_t left = postings.size(); left > 0; --left) {
    const Posting* lowest = nullptr;
    for (const Posting& posting : postings)
      if (posting.account.index >= next_account &&
          (!lowest || posting.account.index < lowest->account.index))
        lowest = &posting;
    // None is left if an account has two postings.
    if (!lowest || lowest->account.index >= tables_.account_count()) return false;
    const uint32_t index = lowest->account.index;
    next_account = uint64_t{index} + 1;

    RunningAccount account;
    const uint64_t version = read_account(writer_, tables_, index, account).version;
    AccountMove move;
    if (account.traits & kNamed || account.move_by(index, planned, move) != Code{}) return false;
    const auto put = [&](uint32_t word, Amount before, WideAmount change) {
      set_.set(tables_.account(index), word, version, static_cast<uint64_t>(before + change),
               static_cast<uint64_t>(before));
    };
    put(kAvailable, account.available, account.moved);
    if (account.held_moved != 0) put(kHeld, account.held, account.held_moved);
    available_[lowest - postings.data()] = static_cast<Amount>(account.available + account.moved);
  }
  return true;
}

void CommonCompoundPayer::add_notes(const PlannedPayment& planned) {
  const NoteContext context{.terms = *planned.terms,
                            .hold = planned.hold,
                            .asked = planned.asked(),
                            .original_lsn = planned.original_lsn};
  if (!planned.made) return note_payment(set_, *planned.sent, content_, 0, context);
  PaymentContent made;
  made.take(*planned.made);
  note_payment(set_, *planned.made, made, 0, context);
}

}  // namespace casbook::book
