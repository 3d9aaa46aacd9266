#include "gateway/payments/instruction.h"

#include <casbook/remote_account.h>

#include "book/posting_sums.h"
#include "gateway/cluster/forwarding.h"
#include "gateway/cluster/routing.h"
#include "gateway/commands/options.h"
#include "gateway/keys/key_access.h"
#include "gateway/payments/disclosure.h"
#include "gateway/payments/lookups.h"

namespace casbook::gateway {

namespace {

constexpr Position kTokenThatMatchesNoLease{1};

Result<void> add_leg(Instruction& into, Side side, Words values) {
  if (into.legs.size() == kPaymentPostingsMax)
    return base::bad_argument("DEBIT, CREDIT: expected at most 8 postings");
  into.legs.push_back({side, {}, values[0], values[1], into.ledger});
  return parse_id("account", values[0], into.legs.back().account);
}

Result<void> add_fence(Instruction& into, std::string_view key) {
  if (into.fences.size() == kPaymentGuardsMax)
    return base::bad_argument("GUARD: expected at most 4 guards in one payment");
  into.fences.push_back({key, {}});
  return check_key(key);
}

// An account or a lease that is not there gets no handle, and the engine refuses it in its order of
// precedence: after the first answer to this payment id.
Result<void> add_posting(Instruction& sent, const Instruction::Leg& leg) {
  Call& call = sent.call;
  if (leg.side == Side::debit && !call.user().has_over_account(Right::pay, leg.ledger, leg.account))
    return call.user().lacks(Right::pay, leg.account.value.text());
  const auto ledger = find_ledger(call, leg.ledger);
  if (!ledger) return ledger.error();
  const bool is_unlimited = sent.balanced != BalancedSide::none && is_keyword(leg.amount, "all");
  const auto amount = is_unlimited ? kAmountUnlimited : parse_amount(leg.amount, (*ledger)->scale);
  if (!amount) return amount.error();
  const auto found = call.file->accounts().find(leg.account_word);
  if (!found)
    if (auto current = catch_up(call); !current) return current;
  if (found && !call.file->is_handle_stable(*found))
    return postpone_for_opening(call, leg.account.value.text());
  const Account handle = !found && sent.is_retry_across_slots
                             ? remote_account(leg.account)
                             : Account{found ? found->index : Account{}.index, (*ledger)->index};
  sent.payment.add({handle, leg.side, *amount});
  return {};
}

// A number is short, so the key's own lease has all of it.
bool has_counter_value(const LeaseInfo& holder, std::string_view number) {
  if (!is_encoded(holder.value)) return holder.value == number;
  const auto read_nothing = [](const std::string&) { return std::string(); };
  return decode_key(holder.name, holder.value, false, read_nothing).value == number;
}

Result<void> add_guard(Instruction& sent, const Instruction::Fence& fence) {
  Call& call = sent.call;
  if (!has_right_over_key(call.user(), Right::read, fence.lease))
    return call.user().lacks(Right::lease, fence.lease);
  // Else the lock might move to another group, and have another holder there, before the commit.
  if (call.slot && slot_of(fence.lease) != *call.slot)
    sent.objection = bad_word(
        "GUARD", "a key in the slot of the first debited account (give both the same {tag})",
        fence.lease);
  Lease guard{.token = fence.token.value_or(kTokenThatMatchesNoLease)};
  bool is_token_known = false;
  for (const LeaseInfo& holder :
       call.file->book().lease_holders(call.client.lease_of(fence.lease))) {
    if (!fence.token && has_counter_value(holder, fence.counter)) guard.token = holder.lease.token;
    is_token_known |= holder.lease.token == guard.token;
    if (holder.lease.token == guard.token || guard.place == Lease{}.place)
      guard.place = holder.lease.place;
  }
  if (!is_token_known)
    if (auto current = catch_up(call); !current) return current;
  // A position of another group: no token here, though it may be the same number.
  if (sent.objection || (fence.token && fence.epoch != epoch_of_key(call.service, fence.lease)))
    guard.token = kTokenThatMatchesNoLease;
  sent.payment.guard(guard);
  return {};
}

}  // namespace

bool Instruction::needs_local_commit() const {
  const User& user = call.user();
  return details || position || (kind == PaymentKind::hold && user.quotas.holds != 0) ||
         (kind == PaymentKind::capture && !may_know_all_holds(user));
}

Result<void> take_debit(Instruction& into, Words values) {
  return add_leg(into, Side::debit, values);
}

Result<void> take_credit(Instruction& into, Words values) {
  return add_leg(into, Side::credit, values);
}

Result<void> take_ledger(Instruction& into, Words values) {
  into.ledger = values[0];
  return {};
}

Result<void> take_counter(Instruction& into, Words values) {
  if (auto added = add_fence(into, values[0]); !added) return added;
  if (!parse_integer<int64_t>(values[1])) return bad_word("COUNTER", "a whole number", values[1]);
  into.fences.back().counter = values[1];
  return {};
}

Result<void> take_guard(Instruction& into, Words values) {
  if (auto added = add_fence(into, values[0]); !added) return added;
  std::string_view token = values[1];
  if (const size_t colon = token.find(':'); colon != token.npos) {
    auto parsed =
        parse_within("token", token.substr(0, colon), 1, book::kEpochMax, into.fences.back().epoch);
    if (!parsed) return parsed;
    token.remove_prefix(colon + 1);
  }
  return parse_position("token", token, into.fences.back().token);
}

Result<void> take_code(Instruction& into, Words values) {
  uint32_t code = 0;
  auto parsed = parse_within("CODE", values[0], 0, UINT32_MAX, code);
  into.payment.code(code);
  return parsed;
}

Result<void> take_reference(Instruction& into, Words values) {
  into.payment.reference(values[0]);
  return {};
}

Result<void> take_user_data(Instruction& into, Words values) {
  const auto low = parse_integer<uint64_t>(values[0]);
  const auto high = parse_integer<uint64_t>(values[1]);
  if (!low || !high) return bad_word("USERDATA", "two numbers below 2^64", values[low ? 1 : 0]);
  into.payment.user_data(*low, *high);
  return {};
}

Result<void> take_related(Instruction& into, Words values) {
  return parse_id("OF", values[0], into.related);
}

Result<void> take_ttl(Instruction& into, Words values) {
  return parse_ttl(values[0], kHoldForever, into.ttl);
}

Result<void> take_amount(Instruction& into, Words values) {
  into.amount = values[0];
  return {};
}

Result<void> take_partial(Instruction& into, Words) {
  into.keeps_hold = true;
  return {};
}

Result<void> take_balancing(Instruction& into, Words values) {
  const bool is_debit = is_keyword(values[0], "debit");
  if (!is_debit && !is_keyword(values[0], "credit"))
    return bad_word("BALANCING", "DEBIT or CREDIT", values[0]);
  into.balanced = is_debit ? BalancedSide::debit : BalancedSide::credit;
  return {};
}

Result<void> take_close(Instruction& into, Words) {
  into.closes_account = true;
  return {};
}

std::optional<AccountId> Instruction::payer() const {
  const auto debit = std::ranges::find(legs, Side::debit, &Leg::side);
  return debit != legs.end() ? debit->account : account;
}

Result<void> complete_payment(Instruction& sent) {
  CASBOOK_ASSERT(sent.call.file);
  for (const auto& leg : sent.legs)
    if (auto added = add_posting(sent, leg); !added) return added;
  for (const auto& fence : sent.fences)
    if (auto added = add_guard(sent, fence); !added) return added;
  if (sent.objection && sent.fences.empty())
    sent.payment.guard({.token = kTokenThatMatchesNoLease});
  if (sent.wants_balances)
    sent.details = std::make_shared<ReceiptDetails>(sent.call, sent.payment.id(), true);
  return {};
}

void object_to(Instruction& sent, const Error& objection) {
  if (sent.objection) return;
  sent.objection = objection;
  // The first guard that fails decides, so the request's own guards are no longer needed.
  Payment guarded(sent.payment.id());
  guarded.code(sent.payment.code()).reference(sent.payment.reference()).user(sent.payment.user());
  guarded.user_data(sent.payment.user_data()[0], sent.payment.user_data()[1]);
  for (const Posting& posting : book::postings_of(sent.payment)) guarded.add(posting);
  sent.payment = guarded.guard({.token = kTokenThatMatchesNoLease});
}

RefusalWording::RefusalWording(const Instruction& sent)
    : user_(sent.call.client.user), hold_(sent.related), objection_(sent.objection) {
  if (sent.kind == PaymentKind::capture && sent.call.file) book_ = sent.call.file->share_book();
  for (const Instruction::Leg& leg : sent.legs)
    legs_.push_back({leg.side, std::string(leg.account_word), std::string(leg.ledger)});
  for (const Instruction::Fence& fence : sent.fences)
    guards_ += (guards_.empty() ? "GUARD " : " or ") + base::quoted(fence.lease);
}

Error RefusalWording::reword(Error refusal) const {
  const bool has_failed_guard =
      refusal.code == Code::lease_missing || refusal.code == Code::lease_superseded;
  if (objection_ && has_failed_guard) return *objection_;
  if (book_ && describes_foreign_hold(refusal, *book_, hold_, *user_))
    return user_->lacks(Right::pay);
  refusal = redact(std::move(refusal), *user_);
  refusal.payment.reset();  // only a linked list has several
  std::string cause;
  if (refusal.posting && *refusal.posting < legs_.size()) {
    const Leg& leg = legs_[*refusal.posting];
    cause = (leg.side == Side::debit ? "debit account " : "credit account ") +
            base::quoted(AccountId::parse(leg.account)->value.text());
    if (refusal.code == Code::ledger_mismatch)
      cause += " is not in ledger " + base::quoted(leg.ledger);
  } else if (has_failed_guard) {
    cause = guards_;
  }
  if (!cause.empty()) refusal.detail.insert(0, refusal.detail.empty() ? cause : cause + ": ");
  return refusal;
}

}  // namespace casbook::gateway
