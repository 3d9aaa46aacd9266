#include "support/ledger/ledger_audit.h"

namespace casbook::test {

namespace {

LedgerOutcome compare_model_ledgers(const Book& book, const ModelState& state) {
  const std::vector<LedgerInfo> ledgers = book.ledgers();
  if (ledgers.size() != state.ledgers.all().size()) return {"the number of ledgers differs"};
  for (const LedgerInfo& ledger : ledgers) {
    const ModelLedger* const known = state.ledgers.find(ledger.name);
    if (!known || known->index != ledger.index || known->scale != ledger.scale)
      return {"ledger " + ledger.name + " differs from the model"};
  }
  return {};
}

LedgerOutcome compare_model_accounts(const Book& book, const ModelState& state) {
  const auto snapshot = book.snapshot();
  if (!snapshot) return LedgerOutcome::of_failed_read("a snapshot", snapshot.error());
  if (snapshot->accounts.size() != state.accounts.all().size())
    return {"the book has " + std::to_string(snapshot->accounts.size()) +
            " accounts, and the model " + std::to_string(state.accounts.all().size())};
  for (const auto& [index, account] : state.accounts.all()) {
    const std::string what = "account '" + account.name + "'";
    const auto handle = book.find_account(*AccountId::parse(account.name));
    const auto info = handle ? book.account_info(*handle) : handle.error();
    const auto balance = info ? book.balance(*handle) : info.error();
    if (!balance) return LedgerOutcome::of_failed_read(what, balance.error());
    const ModelProfile profile{handle->ledger, info->limits, info->code, info->frozen,
                               info->closed};
    if (handle->index != index || profile != account.profile)
      return {what + " differs in its index, ledger, limits, code, freezing or closure"};
    if (balance->available != account.available || balance->held != account.held)
      return {what + " has " + std::to_string(balance->available) + " available and " +
              std::to_string(balance->held) + " held, but the model has " +
              std::to_string(account.available) + " and " + std::to_string(account.held)};
  }
  return {};
}

LedgerOutcome compare_model_holds(const Book& book, const ModelState& state) {
  for (const auto* const holds : {&state.open_holds, &state.ended_holds}) {
    for (const auto& [id, hold] : holds->all()) {
      const auto info = book.hold(*PaymentId::parse(id));
      if (!info) return LedgerOutcome::of_failed_read("hold " + id, info.error());
      if (info->state != hold.state || info->amount != hold.amount ||
          info->captured != hold.captured || info->account != hold.account.handle ||
          info->placed != state.payments.at(id).position)
        return {"hold " + id + " is " + hold_state_name(info->state) +
                " and differs from the model, where it is " + hold_state_name(hold.state)};
    }
  }
  const auto open = book.holds();
  if (!open) return LedgerOutcome::of_failed_read("the open holds", open.error());
  if (open->size() != state.open_holds.all().size()) return {"the number of open holds differs"};
  return {};
}

LedgerOutcome compare_model_leases(const Book& book, const ModelState& state) {
  for (const auto& [name, held] : state.leases.all()) {
    const std::vector<LeaseInfo> holders = book.lease_holders(name);
    if (holders.size() != 1 || holders[0].lease != held.lease || holders[0].count != held.count)
      return {"lease '" + name + "' differs from the model"};
  }
  return {};
}

}  // namespace

LedgerOutcome LedgerOutcome::of_failed_read(const std::string& what, const Error& error) {
  if (is_transient_refusal(error.code)) return {.refusal = error};
  return {what + " cannot be read: " + error.message()};
}

LedgerOutcome audit_ledger(const Book& book, const ModelState& state,
                           std::span<const KeptHandle> handles) {
  for (const auto compare :
       {compare_model_accounts, compare_model_ledgers, compare_model_leases, compare_model_holds})
    if (LedgerOutcome outcome = compare(book, state); !outcome.is_clean()) return outcome;
  for (const KeptHandle& kept : handles) {
    const auto info = book.account_info(kept.handle);
    if (static_cast<bool>(info) != (state.find_account(kept) != nullptr))
      return {"a handle of '" + kept.name + "' names " +
              (info ? "'" + info->id.value.text() + "'" : "no account")};
  }
  const auto report = book.audit();
  if (!report) return LedgerOutcome::of_failed_read("the audit", report.error());
  if (!report->ok) return {"the book's audit fails: " + report->problems.at(0)};
  return {};
}

LedgerOutcome audit_payment_ids(const Book& book, const ModelState& state) {
  for (const auto& [id, payment] : state.payments.all()) {
    const auto info = book.lookup(*PaymentId::parse(id));
    if (!info) return LedgerOutcome::of_failed_read("payment " + id, info.error());
    if (info->position != payment.position || info->executed != (payment.code == Code{}) ||
        info->refusal != payment.code)
      return {"payment " + id + " differs from the model"};
  }
  return {};
}

}  // namespace casbook::test
