#include "book/pay/money_rules.h"

#include "base/assert.h"
#include "base/error.h"
#include "base/ordinal.h"
#include "base/quote.h"

namespace casbook::book {

namespace {

Error hold_ended(const HoldCell& hold) {
  return {.code = Code::hold_ended,
          .position = hold.image.word_version[kHoldInfo],
          .time_ms = static_cast<int64_t>(hold.image.value[kHoldEndedMs]),
          .detail = hold_state_name(static_cast<HoldState>(hold.state()))};
}

Error hold_is_crossing(const HoldCell& hold) {
  if (hold.is_being_captured())
    return base::error_of(Code::backpressure, "a capture of this hold is waiting for group " +
                                                  std::to_string(hold.payee_group()));
  return base::bad_argument(
      "this hold belongs to a payment across groups. It ends automatically, and cannot be "
      "captured, "
      "changed or voided");
}

}  // namespace

Error hold_missing(const PaymentId& id) {
  return base::error_of(Code::hold_missing, "hold " + base::quoted(id.value.text()));
}

Amount add_held_bound(commit::WriteSet& set, Unit account, Amount available_after, Amount held) {
  const WideAmount space = WideAmount{INT64_MAX} - available_after - held;
  CASBOOK_ASSERT(space >= 0);
  const WideAmount held_max = std::clamp<WideAmount>(held + space / 2, 0, INT64_MAX);
  // A denial holds while the word is outside its range, and writes nothing.
  if (held_max < INT64_MAX)
    set.deny(account, kHeld, 0, static_cast<Amount>(held_max + 1), INT64_MAX);
  return static_cast<Amount>(INT64_MAX - held_max);
}

uint32_t PlannedPayment::balanced_posting() const {
  CASBOOK_ASSERT(is_balancing() && sent->posting_count() == 2);
  const Side side = terms->balanced == BalancedSide::debit ? Side::debit : Side::credit;
  return sent->postings()[0].side == side ? 0 : 1;
}

Amount PlannedPayment::asked() const {
  if (is_balancing()) return sent->postings()[0].amount;
  return terms->kind == PaymentKind::hold_change ? terms->amount.value_or(0) : 0;
}

bool is_first_of_account(const Payment& payment, uint32_t posting) {
  const auto postings = postings_of(payment);
  return std::none_of(postings.begin(), postings.begin() + posting, [&](const Posting& other) {
    return other.account.index == postings[posting].account.index;
  });
}

void RunningAccount::balance(PlannedPayment& planned) {
  const WideAmount now = available + moved;
  const WideAmount room = planned.terms->balanced == BalancedSide::debit
                              ? now - std::max<Amount>(min, 0)
                              : std::min<Amount>(max, 0) - now;
  Posting postings[] = {planned.sent->postings()[0], planned.sent->postings()[1]};
  for (Posting& posting : postings)
    posting.amount = static_cast<Amount>(std::clamp<WideAmount>(room, 0, posting.amount));
  planned.made = with_postings(*planned.sent, postings);
  is_balanced = true;
}

Code RunningAccount::close() {
  CASBOOK_ASSERT(is_balanced && !is_closing);
  if (available + moved != 0 || held + held_moved != 0) return Code::account_not_empty;
  is_closing = true;
  return {};
}

Code RunningAccount::advance(uint32_t account, const PlannedPayment& planned) {
  AccountMove move;
  if (const Code code = move_by(account, planned, move); code != Code{}) return code;
  if (base::mutated(base::Mutant::list_bounds_of_last)) least = INT64_MIN;
  least = std::max(least, (move.is_debit() ? min : INT64_MIN) - moved);
  most = std::min(most, (move.is_credit() ? max : INT64_MAX) - moved);
  if (move.is_credit()) moved_peak = std::max(moved_peak.value_or(moved), moved);
  return {};
}

Result<void> check_answered_together(std::span<const std::optional<IdAnswer>> answers,
                                     bool is_placed) {
  if (std::ranges::any_of(answers, is_unreadable)) return spill_unreadable();
  const auto known = std::ranges::find_if(answers, &std::optional<IdAnswer>::has_value);
  CASBOOK_ASSERT(known != answers.end());
  const IdAnswer& first = **known;
  // Ids that have come from another group have its date, and positions of this one.
  const auto is_linked = [&](const std::optional<IdAnswer>& answer) {
    return answer &&
           (is_placed ? answer->time_ms == first.time_ms : answer->position == first.position);
  };
  if (std::ranges::all_of(answers, is_linked)) return {};
  return Error{.code = Code::payment_conflict,
               .position = first.position,
               .time_ms = first.time_ms,
               .detail = "differs in: the payments that it is linked with",
               .payment = static_cast<uint32_t>(known - answers.begin())};
}

Result<void> check_retried_ledgers(const Payment& retry, const IdAnswer& first,
                                   const std::function<uint64_t(uint32_t)>& read_traits) {
  // A refusal by the payee's group may be due to the ledger itself.
  if (first.code != 0 && first.code != kCrossing) return {};
  for (uint32_t i = 0; i < retry.posting_count(); ++i) {
    const uint32_t named = retry.postings()[i].account.ledger;
    // The handles in a LogRecord name no ledger.
    const uint64_t traits = named == Account{}.ledger ? 0 : read_traits(i);
    if ((traits & kOpened) && named != (traits & kLedgerMask))
      return Error{.code = Code::payment_conflict,
                   .position = first.position,
                   .time_ms = first.time_ms,
                   .detail = "differs in: ledger of " + base::name_posting(i)};
  }
  return {};
}

IdAnswer answer_of_hold(const HoldCell& hold) {
  return {.time_ms = static_cast<int64_t>(hold.image.value[kHoldPlacedMs]),
          .position = hold.placed(),
          .content = hold.image.value[kHoldContent]};
}

bool is_same_older_hold(const SlotHead& slots, const HoldCell& hold, const Payment& payment,
                        uint64_t placed_content) {
  const bool has_moved_here = slots.is_placed() && hold.placed() > slots.placed;
  const bool is_older =
      slot_in_content(hold.image.value[kHoldContent]) != slot_in_content(placed_content);
  const Posting& debit = payment.postings()[0];
  return has_moved_here && is_older && hold.account() == debit.account.index &&
         hold.amount() == debit.amount && hold.code() == payment.code();
}

Result<void> expect_open(const HoldCell& hold, const PaymentId& id) {
  if (hold.index == 0) return hold_missing(id);
  if (!hold.is_open()) return hold_ended(hold);
  if (hold.payee_group() != 0) return hold_is_crossing(hold);
  return {};
}

Result<HoldEffect> judge_capture(const HoldCell& hold, const Payment& payment, bool keeps_hold) {
  CASBOOK_ASSERT(hold.is_open());
  const WideAmount debited = -net_of(postings_of(payment), hold.account());
  // With a credit, more than is held could pass through an account that is frozen.
  if (debited <= 0 || is_frozen_for(payment, hold.account(), kCreditsFrozen))
    return base::bad_argument(
        "a capture must debit the account of the hold, and must not credit it");
  if (debited > hold.held()) return base::error_for(base::Reason::rest_of_hold, hold.held());
  const auto captured = static_cast<Amount>(debited);
  return HoldEffect{.account = {hold.account(), 0},
                    .held_change = keeps_hold ? -captured : -hold.held(),
                    .amount = hold.amount(),
                    .captured = hold.captured() + captured};
}

Result<HoldEffect> judge_change(const HoldCell& hold, std::optional<Amount> amount) {
  CASBOOK_ASSERT(hold.is_open());
  const Amount after = amount.value_or(hold.amount());
  if (amount && after <= hold.captured())
    return base::error_for(base::Reason::captured_of_hold, hold.captured());
  return HoldEffect{{hold.account(), 0}, after - hold.amount(), after, hold.captured()};
}

HoldEffect effect_of_return(const HoldCell& hold) {
  return {{hold.account(), 0}, -hold.held(), hold.amount(), hold.captured()};
}

Posting posting_of(const HoldEffect& effect) {
  const bool is_return = effect.held_change < 0 || effect.amount == 0;
  return {effect.account, is_return ? Side::credit : Side::debit,
          is_return ? -effect.held_change : effect.held_change};
}

Result<void> judge_void(const HoldCell& hold, const PaymentId& id) {
  if (hold.index == 0) return hold_missing(id);
  if (hold.payee_group() != 0) return hold_is_crossing(hold);
  if (static_cast<HoldState>(hold.state()) == HoldState::captured) return hold_ended(hold);
  return {};
}

Result<void> judge_return(const HoldCell& hold, Amount available) {
  const WideAmount excess = WideAmount{available} + hold.held() - INT64_MAX;
  if (excess <= 0) return {};
  return base::error_of(Code::amount_overflow,
                        "the money of hold " + base::quoted(hold.id().value.text()) +
                            " does not fit into its account: first pay at least " +
                            std::to_string(static_cast<Amount>(excess)) +
                            " minor units out of that account");
}

}  // namespace casbook::book
