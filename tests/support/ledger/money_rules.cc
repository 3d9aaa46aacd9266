// The model's rules for limits, holds, refunds, balancing and linked lists, from
// engine/docs/payments.md.
#include <algorithm>

#include "support/ledger/ledger_rules.h"

namespace casbook::test {

namespace {

// What one member of a request does to the accounts.
struct ModelMove {
  std::vector<Posting> postings;
  std::optional<uint32_t> hold_account;
  Amount held_change = 0;
};

ModelSum net_credit_of(const std::vector<Posting>& postings, uint32_t index) {
  ModelSum net = 0;
  for (const Posting& posting : postings)
    if (posting.account.index == index)
      net += posting.side == Side::credit ? posting.amount : -posting.amount;
  return net;
}

bool has_posting_on(const std::vector<Posting>& postings, uint32_t index, Side side) {
  return std::ranges::any_of(postings, [&](const Posting& posting) {
    return posting.account.index == index && posting.side == side;
  });
}

bool is_64_bit_sum(ModelSum sum) { return sum >= INT64_MIN && sum <= INT64_MAX; }

bool uses_up_the_id(Code code) {
  return code == Code::insufficient_available || code == Code::ceiling_exceeded ||
         code == Code::account_frozen || code == Code::account_closed;
}

// Runs the members of one request in turn, on copies of what they change.
class MoneyTrial {
 public:
  MoneyTrial(const ModelState& state, LedgerRequestPtr request, const ModelTime& now)
      : state_(state), request_(std::move(request)), now_(now) {}

  ModelVerdict run() && {
    const std::vector<LedgerTransfer>& transfers = request_->transfers;
    std::vector<ModelMove> moves(transfers.size());
    std::set<Code> codes;
    for (size_t i = 0; i < transfers.size(); ++i) codes.insert(resolve(transfers[i], moves[i]));
    codes.erase(Code{});
    if (!codes.empty()) {
      codes.merge(verdict_.other_codes);
      return {.answer = {.code = *codes.begin()}, .other_codes = codes};
    }
    for (uint32_t i = 0; i < transfers.size(); ++i)
      if (const Code code = execute(i, moves[i]); code != Code{}) return refuse(i, code);
    verdict_.answer.is_recorded = true;
    return std::move(verdict_);
  }

 private:
  ModelVerdict refuse(uint32_t member, Code code) const {
    ModelVerdict refusal = ModelVerdict::of(code);
    if (!uses_up_the_id(code)) return refusal;
    refusal.answer.is_recorded = true;
    refusal.answer.refused_member = member;
    for (uint32_t i = 0; i < request_->transfers.size(); ++i)
      refusal.payments.push_back({request_, i, i == member ? code : Code::linked_refused});
    return refusal;
  }

  // Applies the rules of holds and refunds, which do not depend on any balance.
  Code resolve(const LedgerTransfer& transfer, ModelMove& move) {
    const TransferTerms& terms = transfer.terms;
    for (const LedgerLeg& leg : transfer.legs)
      move.postings.push_back({leg.account.handle, leg.side, leg.amount});
    if (terms.kind == PaymentKind::payment) return {};
    if (terms.kind == PaymentKind::refund) return resolve_refund(terms, move.postings);
    if (terms.kind != PaymentKind::hold) return resolve_hold_step(terms, move);
    const LedgerLeg& debit = transfer.legs[0];
    ModelHold& hold = verdict_.holds[transfer.id];
    hold = {.account = debit.account, .amount = debit.amount};
    start_ttl(hold, terms.ttl);
    move.hold_account = debit.account.handle.index;
    move.held_change = debit.amount;
    return {};
  }

  void start_ttl(ModelHold& hold, std::chrono::milliseconds ttl) const {
    hold.due_ns = now_.after(ttl);
    hold.overdue_ns = overdue_after(ttl, now_);
  }

  Code resolve_hold_step(const TransferTerms& terms, ModelMove& move) {
    const ModelHold* const known = state_.find_hold(terms.related);
    if (!known) return Code::hold_missing;
    ModelHold& hold = verdict_.holds.try_emplace(terms.related, *known).first->second;
    if (hold.state != HoldState::open) return Code::hold_ended;
    const Account account = hold.account.handle;
    const Amount before = hold.amount - hold.captured;
    if (terms.kind == PaymentKind::capture) {
      const ModelSum taken = -net_credit_of(move.postings, account.index);
      if (taken <= 0 || has_posting_on(move.postings, account.index, Side::credit))
        return Code::bad_argument;
      if (taken > before) return Code::hold_exceeded;
      hold.captured += static_cast<Amount>(taken);
      if (!terms.keeps_hold || taken == before) hold.state = HoldState::captured;
    } else if (terms.kind == PaymentKind::hold_change) {
      if (terms.amount && *terms.amount <= hold.captured) return Code::hold_exceeded;
      hold.amount = terms.amount.value_or(hold.amount);
      if (terms.ttl.count() != 0) start_ttl(hold, terms.ttl);
    } else {
      hold.state = HoldState::voided;
    }
    move.hold_account = account.index;
    move.held_change = (hold.state == HoldState::open ? hold.amount - hold.captured : 0) - before;
    if (move.postings.empty())
      move.postings.push_back(
          {account, move.held_change < 0 || hold.amount == 0 ? Side::credit : Side::debit,
           std::abs(move.held_change)});
    return {};
  }

  Code resolve_refund(const TransferTerms& terms, std::vector<Posting>& postings) {
    const ModelPayment* const original = state_.payments.find(terms.related);
    if (!original) return Code::payment_missing;
    if (!original->is_refundable()) {
      // Without the record, the book cannot tell what kind of request it was.
      if (original->code == Code{}) verdict_.other_codes.insert(Code::overrun);
      return Code::bad_argument;
    }
    const ModelRefunds* const known = state_.refunds.find(terms.related);
    ModelRefunds& sums =
        verdict_.refunds.try_emplace(terms.related, known ? *known : ModelRefunds{}).first->second;
    const Posting& first = original->postings.front();
    for (const Posting& other : original->postings)
      if (terms.amount && first.amount == 0 && other.account.ledger != first.account.ledger)
        return Code::bad_argument;
    if (postings.empty()) postings = reverse(original->postings, terms.amount, sums);
    if (postings.empty()) return Code::refund_exceeded;
    if (terms.amount && postings.size() > 2) return Code::bad_argument;
    for (const Posting& back : postings) {
      const ModelSum net = net_credit_of(original->postings, back.account.index);
      const ModelSum paid = back.side == Side::debit ? net : -net;
      if (paid < 0 || (paid == 0 && back.amount != 0)) return Code::bad_argument;
      if (back.amount > paid - sums[back.account.index]) return Code::refund_exceeded;
      sums[back.account.index] += back.amount;
    }
    return {};
  }

  // Returns the postings that give back `amount`, or else all that is left.
  static std::vector<Posting> reverse(const std::vector<Posting>& paid,
                                      std::optional<Amount> amount, ModelRefunds& sums) {
    std::vector<Posting> postings;
    std::set<uint32_t> seen;
    for (const Posting& posting : paid) {
      const uint32_t index = posting.account.index;
      const auto net = static_cast<Amount>(net_credit_of(paid, index));
      const Amount back = amount.value_or(std::abs(net) - sums[index]);
      if (net != 0 && back != 0 && seen.insert(index).second)
        postings.push_back({posting.account, net < 0 ? Side::credit : Side::debit, back});
    }
    return postings;
  }

  ModelAccount& account_at(uint32_t index) {
    return verdict_.accounts.try_emplace(index, state_.accounts.at(index)).first->second;
  }

  // Lowers the amount of a balancing payment, and returns the account that limits it.
  ModelAccount& balance(BalancedSide side, std::vector<Posting>& postings) {
    const bool is_debit = side == BalancedSide::debit;
    const bool is_first = is_debit == (postings[0].side == Side::debit);
    ModelAccount& account = account_at(postings[is_first ? 0 : 1].account.index);
    const AccountLimits& limits = account.profile.limits;
    const ModelSum stop = is_debit ? std::max<Amount>(limits.min_available.value_or(0), 0)
                                   : std::min<Amount>(limits.max_available.value_or(0), 0);
    const ModelSum distance = is_debit ? account.available - stop : stop - account.available;
    for (Posting& posting : postings)
      posting.amount = static_cast<Amount>(std::clamp<ModelSum>(distance, 0, posting.amount));
    return account;
  }

  Code execute(uint32_t member, ModelMove& move) {
    const TransferTerms& terms = request_->transfers[member].terms;
    std::set<Code> codes;
    std::set<uint32_t> indexes;
    for (const Posting& posting : move.postings) {
      const ModelAccount* const account = state_.accounts.find(posting.account.index);
      if (!account) return Code::account_missing;
      if (account->profile.ledger != posting.account.ledger) codes.insert(Code::ledger_mismatch);
      indexes.insert(posting.account.index);
    }
    ModelAccount* const balanced =
        terms.balanced == BalancedSide::none ? nullptr : &balance(terms.balanced, move.postings);
    for (const uint32_t index : indexes) codes.insert(post(index, terms.kind, move));
    codes.erase(Code{});
    if (!codes.empty()) return *codes.begin();
    if (balanced && terms.closes_account) {
      if (balanced->available != 0 || balanced->held != 0) return Code::account_not_empty;
      balanced->profile.is_closed = true;
      balanced->changed = {};
    }
    TransferReceipt& receipt = verdict_.answer.receipts.emplace_back();
    if (balanced) receipt.moved = move.postings[0].amount;
    for (const Posting& posting : move.postings)
      receipt.available.push_back(account_at(posting.account.index).available);
    verdict_.payments.push_back({request_, member, {}, move.postings, receipt});
    return {};
  }

  static bool is_frozen_against(const ModelMove& move, uint32_t index, Frozen frozen) {
    const bool stops_debits = frozen == Frozen::debits || frozen == Frozen::both;
    const bool stops_credits = frozen == Frozen::credits || frozen == Frozen::both;
    return (stops_debits && has_posting_on(move.postings, index, Side::debit)) ||
           (stops_credits && has_posting_on(move.postings, index, Side::credit));
  }

  Code post(uint32_t index, PaymentKind kind, const ModelMove& move) {
    ModelAccount& account = account_at(index);
    const Amount held_change = move.hold_account == index ? move.held_change : 0;
    // Neither limits nor freezing apply to money that leaves a hold.
    const bool is_checked =
        move.hold_account != index || held_change > 0 || kind == PaymentKind::hold;
    ModelSum change = net_credit_of(move.postings, index);
    if (kind == PaymentKind::capture) change -= held_change;
    const ModelSum available = account.available + change;
    const ModelSum held = ModelSum{account.held} + held_change;
    if (account.profile.is_closed) return Code::account_closed;
    if (is_checked && is_frozen_against(move, index, account.profile.frozen))
      return Code::account_frozen;
    const ModelSum change_of_list = available - state_.accounts.at(index).available;
    for (const ModelSum sum : {change, -change, change_of_list, available, held, available + held})
      if (!is_64_bit_sum(sum)) return Code::amount_overflow;
    const AccountLimits& limits = account.profile.limits;
    if (is_checked && change < 0 && available < limits.min_available.value_or(INT64_MIN))
      return Code::insufficient_available;
    if (is_checked && change > 0 && available > limits.max_available.value_or(INT64_MAX))
      return Code::ceiling_exceeded;
    account.available = static_cast<Amount>(available);
    account.held = static_cast<Amount>(held);
    return {};
  }

  const ModelState& state_;
  const LedgerRequestPtr request_;
  const ModelTime now_;
  ModelVerdict verdict_;
};

}  // namespace

ModelVerdict judge_money(const ModelState& state, const LedgerRequestPtr& request,
                         const ModelTime& now) {
  return MoneyTrial(state, request, now).run();
}

ModelVerdict judge_hold_return(const ModelState& state, const std::string& id, HoldState end) {
  const ModelHold* const hold = state.find_hold(id);
  if (!hold) return ModelVerdict::of(Code::hold_missing);
  if (hold->state == HoldState::captured) return ModelVerdict::of(Code::hold_ended);
  if (hold->state != HoldState::open) return {.answer = {.hold_state = hold->state}};
  ModelVerdict verdict{.answer = {.hold_state = end}};
  const uint32_t index = hold->account.handle.index;
  ModelAccount account = state.accounts.at(index);
  account.available += hold->amount - hold->captured;
  account.held -= hold->amount - hold->captured;
  verdict.accounts[index] = account;
  verdict.holds[id] = *hold;
  verdict.holds[id].state = end;
  return verdict;
}

// A book rounds its age down to a millisecond each time that it records it.
int64_t overdue_after(std::chrono::milliseconds ttl, const ModelTime& now) {
  return now.after(ttl == kHoldForever ? ttl : ttl + ttl / 1000 + std::chrono::milliseconds(100));
}

}  // namespace casbook::test
