#include "cli/apply/dry_book.h"

#include <map>

#include "book/pay/pay.h"

namespace casbook::cli {

namespace {

constexpr uint32_t kLastNewIndex = UINT32_MAX - 1;  // new accounts count down from here
constexpr uint32_t kDryCell = 1;                    // any index but 0, which means no cell

}  // namespace

void set_dry_limits(book::AccountState& state, const AccountLimits& limits) {
  state.min = limits.min_available.value_or(INT64_MIN);
  state.max = limits.max_available.value_or(INT64_MAX);
}

book::HoldCell make_hold_cell(const PaymentId& id, const SpoolMap::Value& words) {
  book::HoldCell hold{.index = kDryCell, .image = {}};
  hold.image.value[book::kHoldInfo] = words[0];
  hold.image.value[book::kHoldAmount] = words[1];
  hold.image.value[book::kHoldContent] = words[2];
  hold.image.value[book::kHoldDue] = book::kNeverDue;
  std::ranges::copy(id.value.words(), hold.image.value + book::kHoldKey);
  return hold;
}

DryBook::DryBook(const Plan& plan, BookClient& book, DrySource& source,
                 std::span<const AccountOptions> opening)
    : plan_(plan), book_(book), source_(source), opening_(opening), age_ms_(source.age_ms()) {}

Result<Account> DryBook::find_account(const AccountId& id) const {
  const auto place = plan_.new_account_places.find(id.value);
  if (opening_.empty() || place == plan_.new_account_places.end()) return book_.find_account(id);
  return Account{kLastNewIndex - place->second, 0};
}

book::AccountState& DryBook::find_state(uint32_t index) {
  const auto [entry, is_new] = accounts_.try_emplace(index);
  book::AccountState& state = entry->second;
  if (!is_new) return state;
  if (kLastNewIndex - index < plan_.new_accounts.size()) {
    const uint32_t ledger = plan_.new_accounts[kLastNewIndex - index].ledger;
    state.traits = book::kOpened | plan_.ledgers[ledger].index;
    set_dry_limits(state, opening_[ledger].limits);
  } else {
    state = source_.read_account(index);
  }
  return state;
}

Result<book::HoldCell> DryBook::find_hold(const PaymentId& id) {
  const auto own = holds_.find(key_of(id));
  if (!own) return own.error();
  if (*own) return make_hold_cell(id, **own);
  return source_.recall_hold(id);
}

Result<void> DryBook::put_hold(const book::HoldCell& hold, HoldState state) {
  return holds_.put(key_of(hold.id()),
                    {book::hold_info(state, hold.id().value, hold.account()),
                     hold.image.value[book::kHoldAmount], hold.image.value[book::kHoldContent]});
}

Result<void> DryBook::return_hold(const book::HoldCell& hold, HoldState state) {
  book::AccountState& account = find_state(hold.account());
  if (auto fits = book::judge_return(hold, account.available); !fits) return fits;
  account.available += hold.amount();
  account.held -= hold.amount();
  return put_hold(hold, state);
}

Result<bool> DryBook::void_hold(const PaymentId& id) {
  const auto hold = find_hold(id);
  if (!hold) return hold.error();
  if (auto allowed = book::judge_void(*hold, id); !allowed) return allowed.error();
  if (auto admitted = source_.admit_account(hold->account()); !admitted) return admitted.error();
  if (!hold->is_open()) return false;
  const HoldState state = hold->is_due(age_ms_) ? HoldState::expired : HoldState::voided;
  if (auto returned = return_hold(*hold, state); !returned) return returned.error();
  return true;
}

// Like the book, ends a due hold only when a payment needs its money: until then it does not count
// towards the account's ceiling.
Result<bool> DryBook::expire_first_due(uint32_t account) {
  const auto [entry, is_new] = due_holds_.try_emplace(account);
  std::deque<PaymentId>& due = entry->second;
  if (is_new) {
    auto listed = source_.list_due_holds(account);
    if (!listed) return listed.error();
    due = std::move(*listed);
  }
  for (; !due.empty(); due.pop_front()) {
    const auto hold = find_hold(due.front());
    if (!hold) return hold.error();
    if (!hold->is_due(age_ms_)) continue;  // it has ended since
    if (auto returned = return_hold(*hold, HoldState::expired); !returned) return returned.error();
    return true;
  }
  return false;
}

Result<void> DryBook::plan_capture(const book::Compound& request, Effects& effects) {
  auto hold = find_hold(request.related);
  if (hold && hold->is_due(age_ms_)) {
    if (auto returned = return_hold(*hold, HoldState::expired); !returned) return returned;
    hold = find_hold(request.related);
  }
  if (!hold) return hold.error();
  const auto released = book::judge_capture(*hold, request.related, request.payments[0]);
  if (!released) return released.error();
  effects.held = *released;
  effects.captured = *hold;
  return {};
}

Result<PaymentInfo> DryBook::find_original(const Refund& refund) {
  const auto own = payments_.find(refund.of);
  if (!own) return own.error();
  if (*own && (*own)->executed) {
    if (auto refundable = book::check_refundable(**own); !refundable) return refundable.error();
    return **own;
  }
  auto original = source_.find_original(refund);
  if (*own && !original && original.error().code == Code::payment_missing)
    return book::check_refundable(**own).error();
  return original;
}

Result<book::Refunded> DryBook::find_refunded(const PaymentInfo& original) {
  const auto own = payments_.find_refunded(original);
  if (!own) return own.error();
  if (*own) return **own;
  if (original.position == Position{}) return book::Refunded{};  // it is a row of the file
  return source_.find_refunded(original);
}

Result<void> DryBook::plan_refund(const book::Compound& request, Effects& effects) {
  const auto original = find_original(*request.refund);
  if (!original) return original.error();
  const auto refunded = find_refunded(*original);
  if (!refunded) return refunded.error();
  effects.original = *original;
  effects.refunded = *refunded;
  return book::add_refund(*original, *request.refund, effects.payments[0], effects.refunded);
}

Result<void> DryBook::move_money(const book::Compound& request, const Effects& effects) {
  // Progress: each further round has ended a hold.
  for (;;) {
    std::map<uint32_t, book::RunningAccount> running;
    const book::Verdict verdict = book::judge_in_turn(
        effects.payments, effects.held, [&](uint32_t index) -> book::RunningAccount& {
          return running.try_emplace(index, book::RunningAccount{find_state(index)}).first->second;
        });
    if (verdict.code == Code{}) {
      for (const auto& [index, account] : running) {
        book::AccountState& state = find_state(index);
        state.available = static_cast<Amount>(state.available + account.moved);
        if (index == effects.held.account) state.held += effects.held.held - effects.held.released;
      }
      return {};
    }
    const Payment& refused = effects.payments[verdict.payment];
    if (verdict.code == Code::insufficient_available) {
      const Result<bool> expiry =
          expire_first_due(refused.postings()[verdict.posting].account.index);
      if (!expiry) return expiry.error();
      const bool found_due_hold = *expiry;
      if (found_due_hold) continue;
    }
    const Error refusal{.code = verdict.code, .recorded = book::is_recorded(verdict.code)};
    return request.at_payment(book::at_posting(refusal, refused, verdict.posting), verdict.payment);
  }
}

Result<void> DryBook::remember(const book::Compound& request, const Effects& effects) {
  Result<void> kept;
  if (request.kind == PaymentKind::hold) {
    const PaymentId& id = request.payments[0].id();
    kept = holds_.put(key_of(id),
                      {book::hold_info(HoldState::open, id.value, effects.held.account),
                       static_cast<uint64_t>(effects.held.held), book::content_of(request, 0)});
  } else if (request.kind == PaymentKind::capture) {
    kept = put_hold(effects.captured, HoldState::captured);
  } else if (request.kind == PaymentKind::refund) {
    kept = payments_.put_refunded(effects.original, effects.refunded);
  }
  for (const Payment& payment : effects.payments)
    if (kept && may_have_refunds()) kept = payments_.put(payment, request.kind);
  return kept;
}

Result<void> DryBook::execute(const book::Compound& request) {
  Effects effects{.payments = {request.payments.begin(), request.payments.end()}};
  Result<void> done;
  if (request.kind == PaymentKind::hold) effects.held = book::change_of_hold(request.payments[0]);
  if (request.kind == PaymentKind::capture) done = plan_capture(request, effects);
  if (request.kind == PaymentKind::refund) done = plan_refund(request, effects);
  for (size_t p = 0; p < effects.payments.size(); ++p) {
    const auto admitted = source_.admit(effects.payments[p]);
    if (!admitted && (done || admitted.error().code < done.error().code))
      done = request.at_payment(admitted.error(), p);
  }
  if (done) done = move_money(request, effects);
  if (done) return remember(request, effects);
  if (done.error().recorded && may_have_refunds())
    for (const Payment& payment : request.payments)
      if (auto kept = payments_.put_refusal(payment.id()); !kept) return kept;
  return done;
}

}  // namespace casbook::cli
