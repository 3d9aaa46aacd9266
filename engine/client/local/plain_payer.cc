#include "client/local/plain_payer.h"

#include "client/calls/validation.h"

namespace casbook::client {

namespace {

bool is_plain_transfer(const Transfer& of) {
  return of.kind == PaymentKind::payment && !has_terms(of) &&
         of.guards.size() <= kPaymentGuardsMax && of.postings.size() >= 2 &&
         of.postings.size() <= kPaymentPostingsMax && is_valid_text(of.id) &&
         is_valid_text(of.reference);
}

}  // namespace

const LedgerInfo* PlainPayer::find_ledger(const std::string& name) {
  const auto known = std::ranges::find(ledgers_, name, &LedgerInfo::name);
  if (known != ledgers_.end()) return &*known;
  auto found = core_.accounts.find_ledger(name);
  return found ? &ledgers_.emplace_back(std::move(*found)) : nullptr;
}

bool PlainPayer::try_post(const Transfer::Leg& leg, const LedgerInfo& ledger, Payment& into) {
  if (!leg.ledger.empty() || leg.side > Side::credit || !is_valid_text(leg.account)) return false;
  const std::optional<Account> account = accounts_.find(leg.account);
  if (!account || account->ledger != ledger.index) return false;
  Amount units = -1;
  if (const auto* const decimal = std::get_if<std::string>(&leg.amount); !decimal)
    units = std::get<Amount>(leg.amount);
  else if (const auto parsed = parse_amount(*decimal, ledger.scale);
           parsed && decimal->size() <= kDecimalBytesMax)
    units = *parsed;
  into.add({*account, leg.side, units});
  return units >= 0;
}

// The general path takes shares, and explains a stale token.
bool PlainPayer::try_guard(const Fence& fence, Payment& into) const {
  const lease::Table table(core_.store);
  lease::Slot slot;
  if (!is_valid_text(fence.lease) || !table.find(table.key_of(fence.lease), nullptr, slot) ||
      !slot.has_holder() || slot.lease().token != fence.token)
    return false;
  into.guard(slot.lease());
  return true;
}

std::optional<Result<Receipt>> PlainPayer::try_pay(const Transfer& transfer, Session& session) {
  if (!is_plain_transfer(transfer)) return std::nullopt;
  const auto id = ExternalId::parse(transfer.id);
  const LedgerInfo* const ledger = find_ledger(transfer.ledger);
  if (!id || !ledger) return std::nullopt;
  Payment payment({*id});
  payment.code(transfer.code).user_data(transfer.user_data[0], transfer.user_data[1]);
  payment.reference(transfer.reference);
  for (const Transfer::Leg& leg : transfer.postings)
    if (!try_post(leg, *ledger, payment)) return std::nullopt;
  for (const Fence& fence : transfer.guards)
    if (!try_guard(fence, payment)) return std::nullopt;
  return session.pay(payment);
}

}  // namespace casbook::client
