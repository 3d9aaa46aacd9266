#include "service/execute/cached_names.h"

#include <memory>

#include "book/accounts/slot_table.h"
#include "log/log_reader.h"
#include "service/requests/resolver.h"
#include "service/requests/validation.h"
#include "support/stored_key.h"

namespace casbook::service {

namespace {

// The ledger of an amount has to be compared with that of the hold or the original. A replay of the
// other two is completed from its record. A void without its own ID is no payment.
bool needs_resolver(const Transfer& of) {
  return of.amount || of.original != Position{} || of.balanced != BalancedSide::none ||
         of.closes_account || !of.payer.empty() ||
         (of.kind == PaymentKind::hold_void && of.related.empty()) ||
         (of.kind == PaymentKind::payment && has_terms(of));
}

// Otherwise the original has to be fetched, or may have been paid under its retry ID.
bool is_paid_in_ring(const api::Core& core, const PaymentId& id) {
  const auto known = core.ids.find_in_table(id);
  return known && known->code == 0 && Position{known->position}.lsn() >= log::log_floor(core.store);
}

}  // namespace

Result<const LedgerInfo*> CachedNames::find_ledger(std::string_view name) {
  if (last_ledger_ && last_ledger_->name == name) [[likely]]
    return last_ledger_;
  return find_ledger_slow(name);
}

[[gnu::noinline]] Result<const LedgerInfo*> CachedNames::find_ledger_slow(std::string_view name) {
  const auto known = std::ranges::find(ledgers_, name, &LedgerInfo::name);
  if (known != ledgers_.end()) return last_ledger_ = &*known;
  auto found = core_.accounts.find_ledger(name);
  if (!found) return found.error();
  return last_ledger_ = &ledgers_.emplace_back(std::move(*found));
}

Result<Account> CachedNames::find_account(const Transfer::Leg& leg) {
  const std::optional<Account> account = accounts_.find(leg.account);
  return account ? Result(*account) : Code::account_missing;
}

// The resolver takes shares, and explains a stale token.
[[gnu::noinline]] bool CachedNames::try_guard(const Fence& fence, Payment& payment) const {
  const lease::Table table(core_.store);
  lease::Slot slot;
  const bool is_long = fence.lease.size() > kLeaseNameBytesMax;
  const std::string digest = is_long ? lease_name_of_lock(fence.lease) : "";
  if (!table.find(table.key_of(is_long ? digest : fence.lease), nullptr, slot) ||
      !slot.has_holder() || slot.lease().token != fence.token)
    return false;
  payment.guard(slot.lease());
  return true;
}

[[gnu::noinline]] bool CachedNames::try_resolve_terms(const Transfer& transfer,
                                                      PaymentTerms& terms) {
  terms.kind = transfer.kind;
  terms.ttl = transfer.ttl;
  terms.keeps_hold = transfer.keeps_hold;
  if (transfer.related.empty()) {
    if (book::is_given(terms.related)) terms.related = {};
    return true;
  }
  const auto related = ExternalId::parse(transfer.related);
  // In a sharded book, payers of several slots may have used the related ID.
  if (!related || book::SlotTable(core_.store).version() != 0) return false;
  terms.related.value = *related;
  return transfer.kind != PaymentKind::refund ||
         (find_ledger(transfer.ledger) && is_paid_in_ring(core_, terms.related));
}

[[gnu::flatten]] bool CachedNames::try_resolve(const Transfer& transfer, PaymentRequest& into) {
  for (const Transfer::Leg& leg : transfer.postings) accounts_.prefetch(leg.account);
  if (needs_resolver(transfer) || !check_fields(transfer)) return false;
  auto id = ExternalId::parse(transfer.id);
  const bool keeps_terms =
      transfer.kind == PaymentKind::payment && into.terms.kind == PaymentKind::payment;
  if (!id || (!keeps_terms && !try_resolve_terms(transfer, into.terms))) return false;
  id->mark_from_file(transfer.is_from_file);
  Payment& payment = *std::construct_at(&into.payment, PaymentId{*id});
  payment.code(transfer.code).user_data(transfer.user_data[0], transfer.user_data[1]);
  payment.reference(transfer.reference);
  for (const Transfer::Leg& leg : transfer.postings) {
    const std::string& ledger = leg.ledger.empty() ? transfer.ledger : leg.ledger;
    if (!resolve_posting(leg, ledger, false, *this, payment)) return false;
  }
  for (const Fence& fence : transfer.guards)
    if (!try_guard(fence, payment)) return false;
  return true;
}

// The original may have left the ring meanwhile. The first attempt may have refunded its retry.
bool may_depend_on_lookup(const PaymentRequest& request, const Error& refusal) {
  constexpr Code kCodes[] = {Code::payment_missing, Code::overrun, Code::past_missing,
                             Code::bad_argument, Code::payment_conflict};
  return request.terms.kind == PaymentKind::refund && std::ranges::count(kCodes, refusal.code) != 0;
}

}  // namespace casbook::service
