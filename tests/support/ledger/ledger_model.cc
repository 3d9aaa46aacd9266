#include "support/ledger/ledger_model.h"

#include <algorithm>

#include "support/ledger/ledger_rules.h"

namespace casbook::test {

int64_t ModelTime::after(std::chrono::milliseconds ttl) const {
  return ttl == kHoldForever ? INT64_MAX : elapsed_ns + std::chrono::nanoseconds(ttl).count();
}

bool ModelPayment::is_refundable() const {
  const PaymentKind kind = transfer().terms.kind;
  return code == Code{} && (kind == PaymentKind::payment || kind == PaymentKind::capture);
}

bool ModelVerdict::commits() const {
  return !(ledgers.empty() && accounts.empty() && leases.empty() && payments.empty());
}

void ModelVerdict::ignore_lease_places() {
  const auto is_stale = [](Code code) {
    return code == Code::lease_missing || code == Code::lease_superseded;
  };
  if (is_stale(answer.code) || std::ranges::any_of(other_codes, is_stale))
    other_codes.insert({Code::lease_missing, Code::lease_superseded});
}

bool ModelVerdict::allows(const LedgerAnswer& given) const {
  if (given.code != answer.code) return other_codes.contains(given.code) && !given.is_recorded;
  const auto is_same_receipt = [&](const TransferReceipt& expected, const TransferReceipt& got) {
    if (given.is_replayed && got.available.empty())
      return !got.moved || got.moved == expected.moved;
    return got.available == expected.available && got.moved == expected.moved;
  };
  if (answer.position != Position{} &&
      (given.position != answer.position || given.time_ms != answer.time_ms))
    return false;
  const bool is_new_grant = answer.lease == Lease{} && given.lease != Lease{};
  if (given.lease.token != (is_new_grant ? given.position : answer.lease.token)) return false;
  return given.is_recorded == answer.is_recorded && given.is_replayed == answer.is_replayed &&
         given.refused_member == answer.refused_member && given.account == answer.account &&
         given.hold_state == answer.hold_state && given.lease_count == answer.lease_count &&
         given.was_expired == answer.was_expired &&
         std::ranges::equal(answer.receipts, given.receipts, is_same_receipt);
}

const ModelAccount* ModelState::find_account(const KeptHandle& kept) const {
  const ModelAccount* const account = accounts.find(kept.handle.index);
  if (!account || kept.name.empty()) return account;
  const ModelLedger* const ledger = ledgers.find(kept.ledger);
  const bool is_same =
      account->name == kept.name && ledger && ledger->index == account->profile.ledger;
  return is_same ? account : nullptr;
}

const ModelHold* ModelState::find_hold(const std::string& id) const {
  const ModelHold* const open = open_holds.find(id);
  return open ? open : ended_holds.find(id);
}

const std::string* ModelState::find_lease_name(Position token) const {
  for (const auto& [name, held] : leases.all())
    if (held.lease.token == token) return &name;
  return nullptr;
}

Code ModelState::judge_token(const Lease& lease) const {
  if (find_lease_name(lease.token)) return {};
  for (const auto& [name, held] : leases.all())
    if (held.lease.place == lease.place) return Code::lease_superseded;
  return Code::lease_missing;
}

ModelVerdict LedgerModel::judge(const LedgerRequestPtr& request, const ModelTime& now) const {
  switch (request->call) {
    case LedgerCall::open_ledger:
      return judge_ledger_opening(state_, *request);
    case LedgerCall::open_account:
      return judge_account_opening(state_, *request);
    case LedgerCall::change_account:
      return judge_account_change(state_, *request);
    case LedgerCall::close_account:
    case LedgerCall::reopen_account:
      return judge_closure(state_, *request);
    case LedgerCall::void_hold:
      return judge_hold_return(state_, request->name, HoldState::voided);
    case LedgerCall::expire_holds:
      return {};
    default:
      return request->concerns_lease() ? judge_lease_call(state_, *request, now)
                                       : judge_transfers(state_, request, now);
  }
}

void LedgerModel::commit(const ModelVerdict& verdict, const LedgerAnswer& given) {
  CASBOOK_ASSERT(verdict.commits() && given.position.lsn() > lsn_);
  lsn_ = given.position.lsn();
  for (const auto& [name, ledger] : verdict.ledgers) state_.ledgers.put(lsn_, name, ledger);
  for (auto [index, account] : verdict.accounts) {
    if (account.changed == Position{}) account.changed = given.position;
    if (!state_.accounts.find(index)) state_.account_indexes.put(lsn_, account.name, index);
    state_.accounts.put(lsn_, index, std::move(account));
  }
  for (const auto& [id, hold] : verdict.holds) {
    const bool is_open = hold.state == HoldState::open;
    if (!is_open) state_.open_holds.put(lsn_, id, std::nullopt);
    (is_open ? state_.open_holds : state_.ended_holds).put(lsn_, id, hold);
  }
  for (const auto& [id, sums] : verdict.refunds) state_.refunds.put(lsn_, id, sums);
  for (auto [name, held] : verdict.leases) {
    if (held.lease == Lease{}) {
      evict_lease(given.lease.place, given.position);
      held.lease = {given.lease.place, given.position};
    }
    state_.leases.put(lsn_, name, held.count == 0 ? std::nullopt : std::optional(held));
  }
  for (ModelPayment payment : verdict.payments) {
    payment.position = given.position;
    payment.time_ms = given.time_ms;
    state_.payments.put(lsn_, payment.transfer().id, payment);
  }
}

std::string LedgerModel::expire(const std::string& id, Position position, const ModelTime& now) {
  const ModelHold* const hold = state_.open_holds.find(id);
  if (!hold) return "hold " + id + " has expired, but was not open";
  if (now.elapsed_ns < hold->due_ns) return "hold " + id + " has expired before its TTL ended";
  if (position.lsn() <= lsn_) return "hold " + id + " has expired at a position where it was open";
  commit(judge_hold_return(state_, id, HoldState::expired), {.position = position});
  return {};
}

void LedgerModel::rewind(uint64_t lsn) {
  lsn_ = std::min(lsn_, lsn);
  state_.ledgers.rewind(lsn);
  state_.accounts.rewind(lsn);
  state_.account_indexes.rewind(lsn);
  state_.open_holds.rewind(lsn);
  state_.ended_holds.rewind(lsn);
  state_.payments.rewind(lsn);
  state_.refunds.rewind(lsn);
  state_.leases.rewind(lsn);
}

void LedgerModel::postpone_hold(const std::string& id, std::chrono::milliseconds left,
                                const ModelTime& now) {
  ModelHold hold = state_.open_holds.at(id);
  hold.overdue_ns = std::max(hold.overdue_ns, overdue_after(left, now));
  state_.open_holds.put(lsn_, id, hold);
}

void LedgerModel::restart_lease(const std::string& name, uint64_t place, int64_t deadline_ns) {
  ModelLease held = state_.leases.at(name);
  held.lease.place = place;
  held.deadline_ns = deadline_ns;
  held.is_inherited = true;
  state_.leases.put(lsn_, name, held);
}

void LedgerModel::evict_lease(uint64_t place, Position position) {
  for (const auto& [name, held] : state_.leases.all()) {
    if (held.lease.place != place) continue;
    lsn_ = position.lsn();
    return state_.leases.put(lsn_, std::string(name), std::nullopt);
  }
}

}  // namespace casbook::test
