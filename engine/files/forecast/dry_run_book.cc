#include "files/forecast/dry_run_book.h"

#include <map>

#include "base/assert.h"
#include "book/pay/pay.h"
#include "book/postings.h"

namespace casbook::files {
namespace {

std::string posting_key(const PaymentId& id, uint32_t posting) {
  return key_of(id) + '\n' + std::to_string(posting);
}

// The position tells a payment of the book from a row with its id, if the book lacks that id.
std::string sum_key(const PaymentInfo& original, uint32_t posting) {
  return posting_key(original.id, posting) + '\n' + std::to_string(original.position.value);
}

constexpr uint32_t kLastNewIndex = UINT32_MAX - 1;  // new accounts count down from here
constexpr uint32_t kDryCell = 1;                    // any index but 0, which means no cell

}  // namespace

Result<void> DryRunPayments::put(const Payment& payment, PaymentKind kind) {
  const auto postings = book::postings_of(payment);
  for (uint32_t i = 0; i < postings.size(); ++i) {
    const Posting& posting = postings[i];
    const SpoolMap::Value value{uint64_t{posting.account.index} << 32 | posting.account.ledger,
                                static_cast<uint64_t>(posting.side),
                                static_cast<uint64_t>(posting.amount)};
    if (auto put = postings_.put(posting_key(payment.id(), i), value); !put) return put;
  }
  return heads_.put(key_of(payment.id()), {1, static_cast<uint64_t>(kind), postings.size()});
}

Result<void> DryRunPayments::put_refusal(const PaymentId& id) { return heads_.put(key_of(id), {}); }

Result<std::optional<PaymentInfo>> DryRunPayments::find(const PaymentId& id) {
  const auto head = heads_.find(key_of(id));
  if (!head) return head.error();
  if (!*head) return std::optional<PaymentInfo>();
  const auto [executed, kind, count] = **head;
  PaymentInfo payment;
  payment.id = id;
  payment.executed = executed != 0;
  payment.record_held = true;
  payment.kind = static_cast<PaymentKind>(kind);
  payment.posting_count = static_cast<uint32_t>(count);
  for (uint32_t i = 0; i < payment.posting_count; ++i) {
    const auto posting = postings_.find(posting_key(id, i));
    if (!posting) return posting.error();
    CASBOOK_ASSERT(posting->has_value());
    const auto [account, side, amount] = **posting;
    payment.postings[i] = {{static_cast<uint32_t>(account >> 32), static_cast<uint32_t>(account)},
                           static_cast<Side>(side),
                           static_cast<Amount>(amount)};
  }
  return std::optional(payment);
}

Result<void> DryRunPayments::put_refunded(const PaymentInfo& original, const book::Refunded& sums) {
  for (uint32_t i = 0; i < original.posting_count; ++i)
    if (auto put = sums_.put(sum_key(original, i), {static_cast<uint64_t>(sums[i])}); !put)
      return put;
  return {};
}

Result<std::optional<book::Refunded>> DryRunPayments::find_refunded(const PaymentInfo& original) {
  book::Refunded sums{};
  for (uint32_t i = 0; i < original.posting_count; ++i) {
    const auto sum = sums_.find(sum_key(original, i));
    if (!sum) return sum.error();
    if (!*sum) return std::optional<book::Refunded>();
    sums[i] = static_cast<Amount>((**sum)[0]);
  }
  return std::optional(sums);
}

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

DryRunBook::DryRunBook(const Plan& plan, client::CommandBook& book, DryRunSource& source,
                       std::span<const AccountOptions> opening)
    : plan_(plan), book_(book), source_(source), opening_(opening), age_ms_(source.age_ms()) {}

Result<Account> DryRunBook::find_account(const AccountId& id) const {
  const auto place = plan_.new_account_places.find(id.value);
  if (opening_.empty() || place == plan_.new_account_places.end()) return book_.find_account(id);
  return Account{kLastNewIndex - place->second, 0};
}

book::AccountState& DryRunBook::find_state(uint32_t index) {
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

Result<book::HoldCell> DryRunBook::find_hold(const PaymentId& id) {
  const auto own = holds_.find(key_of(id));
  if (!own) return own.error();
  if (!*own) return source_.recall_hold(id);
  const auto captured = captured_.find(key_of(id));
  if (!captured) return captured.error();
  book::HoldCell hold = make_hold_cell(id, **own);
  hold.image.value[book::kHoldCaptured] = captured->value_or(SpoolMap::Value{})[0];
  return hold;
}

Result<void> DryRunBook::put_hold(const book::HoldCell& hold) {
  const uint64_t* const words = hold.image.value;
  const std::string key = key_of(hold.id());
  if (hold.captured() != 0)
    if (auto kept = captured_.put(key, {words[book::kHoldCaptured]}); !kept) return kept;
  return holds_.put(key,
                    {words[book::kHoldInfo], words[book::kHoldAmount], words[book::kHoldContent]});
}

Result<void> DryRunBook::return_hold(const book::HoldCell& hold, HoldState state) {
  book::AccountState& account = find_state(hold.account());
  if (auto fits = book::judge_return(hold, account.available); !fits) return fits;
  account.available += hold.held();
  account.held -= hold.held();
  book::HoldCell ended = hold;
  ended.image.value[book::kHoldInfo] = book::with_state(hold.image.value[book::kHoldInfo], state);
  return put_hold(ended);
}

Result<bool> DryRunBook::void_hold(const PaymentId& id) {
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
Result<bool> DryRunBook::expire_first_due(uint32_t account) {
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

Result<book::HoldCell> DryRunBook::read_hold(const book::PlannedPayment& step) {
  const PaymentId& id = step.terms->related;
  auto hold = find_hold(id);
  if (!hold || !hold->is_due(age_ms_)) return hold;
  if (auto returned = return_hold(*hold, HoldState::expired); !returned) return returned.error();
  return find_hold(id);
}

uint32_t DryRunBook::read_ledger(uint32_t account) {
  return find_state(account).traits & book::kLedgerMask;
}

Result<PaymentInfo> DryRunBook::read_original(const Refund& refund) {
  const auto own = payments_.find(refund.of);
  if (!own) return own.error();
  if (*own && (*own)->executed) {
    if (auto refundable = book::check_refundable(**own); !refundable) return refundable.error();
    return **own;
  }
  auto original = source_.find_original(refund);
  if (*own && !original && !api::Lookup(original).has_failed())
    return book::check_refundable(**own).error();
  return original;
}

Result<void> DryRunBook::read_refunds(book::PlannedRefunds& refunds) {
  const auto own = payments_.find_refunded(refunds.original);
  if (!own) return own.error();
  const bool is_row = refunds.original.position == Position{};
  const Result<book::Refunded> sums =
      *own || is_row ? own->value_or(book::Refunded{}) : source_.find_refunded(refunds.original);
  if (!sums) return sums.error();
  refunds.sums = *sums;
  return {};
}

Result<void> DryRunBook::move_money(const book::Compound& request) {
  const auto payments = request_plan_.payments();
  std::map<uint32_t, book::RunningAccount> running;
  const auto find = [&](uint32_t index) -> book::RunningAccount& {
    return running.try_emplace(index, book::RunningAccount{find_state(index)}).first->second;
  };
  book::Verdict verdict;
  // Progress: each further round has ended a hold.
  for (bool has_expired_hold = true; has_expired_hold;) {
    running.clear();
    verdict = book::judge_in_turn(payments, find);
    const Result<bool> expiry = book::expire_needed_hold(
        payments, verdict, [this](uint32_t index) { return expire_first_due(index); });
    if (!expiry) return expiry.error();
    has_expired_hold = *expiry;
  }
  if (verdict.code != Code{}) {
    const Error refusal{.code = verdict.code, .recorded = book::is_recorded(verdict.code)};
    return request.at_payment(
        book::at_posting(refusal, payments[verdict.payment].payment(), verdict.posting),
        verdict.payment);
  }
  for (const auto& [index, account] : running) {
    book::AccountState& state = find_state(index);
    state.available = static_cast<Amount>(state.available + account.moved);
    state.held = static_cast<Amount>(state.held + account.held_moved);
    if (account.is_closing) state.traits |= book::kClosed;
  }
  return {};
}

Result<void> DryRunBook::remember(const book::Compound& request) {
  for (const book::PlannedHold& hold : request_plan_.holds())
    if (auto kept = put_hold(hold.after); !kept) return kept;
  for (const book::PlannedRefunds& refunds : request_plan_.refunds())
    if (auto kept = payments_.put_refunded(refunds.original, refunds.sums); !kept) return kept;
  Result<void> kept;
  for (size_t p = 0; kept && p < request.payments.size(); ++p) {
    const book::PlannedPayment& planned = request_plan_.payments()[p];
    const PaymentId& id = planned.sent->id();
    if (planned.terms->kind == PaymentKind::hold)
      kept = holds_.put(key_of(id),
                        {book::hold_info(HoldState::open, id.value, planned.hold.account.index),
                         static_cast<uint64_t>(planned.hold.amount), book::content_of(request, p)});
    if (kept && may_have_refunds()) kept = payments_.put(planned.payment(), planned.terms->kind);
  }
  return kept;
}

Result<void> DryRunBook::execute(const book::Compound& request) {
  Result<void> done = request_plan_.make(request, *this);
  for (size_t p = 0; p < request.payments.size(); ++p) {
    const auto admitted = source_.admit(request_plan_.payments()[p].payment());
    if (!admitted && (done || admitted.error().code < done.error().code))
      done = request.at_payment(admitted.error(), p);
  }
  if (done) done = move_money(request);
  if (done) return remember(request);
  if (done.error().recorded && may_have_refunds())
    for (const Payment& payment : request.payments)
      if (auto kept = payments_.put_refusal(payment.id()); !kept) return kept;
  return done;
}

}  // namespace casbook::files
