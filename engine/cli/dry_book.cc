#include "cli/dry_book.h"

#include "cli/payment_json.h"

namespace casbook::cli {

namespace {

constexpr uint32_t kLastNewIndex = UINT32_MAX - 1;  // new accounts count down from here

std::span<const Posting> sent_postings(const Payment& payment) {
  return std::span(payment.postings()).first(payment.posting_count());
}

std::map<uint32_t, Sum> net_postings(std::span<const Posting> postings) {
  std::map<uint32_t, Sum> net;
  for (const Posting& posting : postings)
    net[posting.account.index] += posting.side == Side::debit ? -posting.amount : posting.amount;
  return net;
}

std::string refund_key(const PaymentId& id, uint32_t account) {
  return key_of(id) + '\n' + std::to_string(account);
}

bool is_due(const HoldInfo& hold) { return hold.remaining && hold.remaining->count() <= 0; }

}  // namespace

Result<Account> DryBook::find_account(const AccountId& id) const {
  const auto place = plan_.new_account_places.find(id.value);
  if (opening_.empty() || place == plan_.new_account_places.end()) return book_.find_account(id);
  return Account{kLastNewIndex - place->second, 0};
}

DryBook::DryAccount* DryBook::find_state(uint32_t index) {
  if (const auto known = accounts_.find(index); known != accounts_.end()) return &known->second;
  if (kLastNewIndex - index < plan_.new_accounts.size()) {
    const uint32_t ledger = plan_.new_accounts[kLastNewIndex - index].ledger;
    return &(accounts_[index] = {plan_.ledgers[ledger].index, opening_[ledger].limits});
  }
  const auto info = book_.account_info({index, 0});
  const auto balance = info ? book_.balance(info->account) : info.error();
  if (!balance) return nullptr;
  if (balance->held != 0 && !due_) {
    due_.emplace();
    if (const auto holds = book_.holds())
      for (const HoldInfo& hold : *holds)
        (*due_)[hold.account.index] += is_due(hold) ? hold.amount : 0;
  }
  const Sum available = balance->available + (balance->held != 0 ? (*due_)[index] : 0);
  return &(accounts_[index] = {info->account.ledger, info->limits, available, info->frozen,
                               info->closed});
}

Result<HoldInfo> DryBook::find_hold(const PaymentId& id) {
  const auto own = holds_.find(key_of(id));
  if (!own) return own.error();
  if (!*own) return book_.hold(id);
  const auto [account, state, amount] = **own;
  return HoldInfo{id,
                  {static_cast<uint32_t>(account), 0},
                  static_cast<HoldState>(state),
                  static_cast<Amount>(amount)};
}

Result<void> DryBook::put_hold(const HoldInfo& hold) {
  return holds_.put(key_of(hold.id), {hold.account.index, static_cast<uint64_t>(hold.state),
                                      static_cast<uint64_t>(hold.amount)});
}

// Returns what the payment did to the account, less its refunds.
Result<Sum> DryBook::find_refundable(const PaymentId& id, uint32_t account) {
  for (const std::string& key : {refund_key(id, account), key_of(id)}) {
    const auto own = refundable_.find(key);
    if (!own) return own.error();
    if (*own) return Sum{static_cast<Amount>((**own)[0])};
  }
  const auto found = finder_.find(id);
  if (!found) return found.error();
  const PaymentInfo& payment = found->payment;
  if (!payment.executed) return Code::payment_missing;
  const auto refunded = payment.record_held ? book_.refunded(payment) : Code::overrun;
  if (!refunded) return refunded.error();
  Sum left = net_postings(postings_of(payment))[account];
  for (uint32_t i = 0; i < payment.posting_count; ++i)
    if (payment.postings[i].account.index == account)
      left += left < 0 ? (*refunded)[i] : -(*refunded)[i];
  return left;
}

// The codes stand in their order of precedence.
Result<void> DryBook::judge(const Payment& payment, const HoldInfo* captured, Changes& changes) {
  Changes net = net_postings(sent_postings(payment));
  for (const auto& [account, change] : net) changes[account] += change;
  const auto refusal_of = [&](const Posting& posting) -> std::optional<Code> {
    const uint32_t index = posting.account.index;
    const DryAccount* const state = find_state(index);
    if (!state) return Code::account_missing;
    if (state->ledger != posting.account.ledger) return Code::ledger_mismatch;
    if (state->is_closed) return Code::account_closed;
    if (captured && captured->account.index == index) return {};
    const Frozen side = posting.side == Side::debit ? Frozen::debits : Frozen::credits;
    if (state->frozen == side || state->frozen == Frozen::both) return Code::account_frozen;
    const Sum after = state->available + changes[index];
    if (after != static_cast<Amount>(after)) return Code::amount_overflow;
    if (net[index] < 0 && after < state->limits.min_available.value_or(INT64_MIN))
      return Code::insufficient_available;
    if (net[index] > 0 && after > state->limits.max_available.value_or(INT64_MAX))
      return Code::ceiling_exceeded;
    return {};
  };
  Result<void> verdict;
  for (uint32_t i = 0; i < payment.posting_count(); ++i)
    if (const auto code = refusal_of(payment.postings()[i]);
        code && (verdict || *code < verdict.error().code))
      verdict = Error{.code = *code, .recorded = code_is_final(*code), .posting = i};
  return verdict;
}

Result<bool> DryBook::end_hold(const Request& request, Changes& changes) {
  const bool is_capture = request.kind == PaymentKind::capture;
  auto hold = find_hold(is_capture ? request.related : request.payment.id());
  if (!hold) return hold.error();
  if (hold->state != HoldState::open || is_due(*hold))
    return is_capture || hold->state == HoldState::captured ? Result<bool>(Code::hold_ended)
                                                            : false;
  if (is_capture) {
    const Sum taken = -net_postings(sent_postings(request.payment))[hold->account.index];
    if (taken <= 0)
      return Error{.code = Code::bad_argument, .detail = "expected a debit of the hold's account"};
    if (taken > hold->amount) return Code::hold_exceeded;
    if (auto judged = judge(request.payment, &*hold, changes); !judged) return judged.error();
  }
  changes[hold->account.index] += hold->amount;
  hold->state = is_capture ? HoldState::captured : HoldState::voided;
  if (auto put = put_hold(*hold); !put) return put.error();
  return true;
}

Result<void> DryBook::check_refund(const Request& request) {
  for (const auto& [account, change] : net_postings(sent_postings(request.payment))) {
    const auto left = find_refundable(request.related, account);
    if (!left) return left.error();
    if (change < 0 ? -change > *left : change > -*left) return Code::refund_exceeded;
  }
  return {};
}

Result<void> DryBook::remember(const Request& request) {
  const Payment& payment = request.payment;
  if (request.kind == PaymentKind::hold)
    return put_hold({payment.id(), payment.postings()[0].account, HoldState::open,
                     payment.postings()[0].amount});
  if (request.kind > PaymentKind::hold || !plan_.form.header.has(&OrderText::related_id)) return {};
  const bool is_refund = request.kind == PaymentKind::refund;
  const PaymentId& original = is_refund ? request.related : payment.id();
  for (const auto& [account, change] : net_postings(sent_postings(payment))) {
    const auto before = is_refund ? find_refundable(original, account) : Sum{0};
    if (!before) return before.error();
    if (auto put = refundable_.put(refund_key(original, account),
                                   {static_cast<uint64_t>(*before + change)});
        !put)
      return put;
  }
  return is_refund ? Result<void>() : refundable_.put(key_of(original), {});
}

Result<bool> DryBook::execute(std::span<const Request> requests) {
  Changes changes;
  for (uint32_t i = 0; i < requests.size(); ++i) {
    const Request& request = requests[i];
    if (request.kind == PaymentKind::refund)
      if (auto allowed = check_refund(request); !allowed) return allowed.error();
    if (request.kind == PaymentKind::capture || request.kind > PaymentKind::hold) {
      if (auto ended = end_hold(request, changes); !ended || !*ended) return ended;
    } else if (auto judged = judge(request.payment, nullptr, changes); !judged) {
      Error error = judged.error();
      error.payment = i;
      return error;
    }
  }
  for (const auto& [account, change] : changes)
    if (DryAccount* const state = find_state(account)) state->available += change;
  for (const Request& request : requests)
    if (auto kept = remember(request); !kept) return kept.error();
  return true;
}

}  // namespace casbook::cli
