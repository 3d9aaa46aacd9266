#include "maintenance/carry/carried_accounts.h"

#include "base/assert.h"
#include "book/accounts/account_cells.h"

namespace casbook::carry {

void CarriedAccounts::learn(const log::Record& record, const arena::FixedHeader& layout) {
  if (record.kind == commit::Kind::open_ledger)
    ledgers_.insert(read_opened_ledger(record, layout));
  else if (record.kind == commit::Kind::open_account)
    accounts_.insert(read_opened_account(record, layout));
}

Result<LedgerInfo> CarriedAccounts::find_old_ledger(uint32_t index) const {
  if (const auto known = ledgers_.find(index); known != ledgers_.end()) return known->second;
  auto common = target_.core()->accounts.ledger_at(index);
  if (common && common->position.lsn() > target_.totals.fork_lsn) return Code::ledger_missing;
  return common;
}

Result<Account> CarriedAccounts::translate(uint32_t index) {
  if (const auto known = handles_.find(index); known != handles_.end()) return known->second;
  const auto core = target_.core();
  const auto old = accounts_.find(index);
  Result<AccountInfo> info = Code::account_missing;
  if (old != accounts_.end()) {
    const auto ledger = find_old_ledger(old->second.account.ledger);
    const auto found = target_.book.find_account(old->second.id);
    if (found && ledger) info = target_.book.account_info(*found);
    if (info && (info->ledger != ledger->name || info->scale != ledger->scale))
      info = Code::account_missing;
  } else if (index < core->accounts.accounts_opened()) {
    const Position opened{
        commit::peek_word(core->store, core->tables.profile(index), book::kOpenedMs).version};
    // Otherwise its opening is in a gap, and the book has another account under that index.
    const auto found = target_.book.find_account({core->accounts.id_at(index)});
    if (found && opened.lsn() <= target_.totals.fork_lsn) info = target_.book.account_info(*found);
  }
  if (!info) return Code::account_missing;
  return handles_[index] = info->account;
}

Result<void> CarriedAccounts::open_ledger(Position position, const LedgerInfo& ledger) {
  const auto opened = call_with_retries(
      [&] { return target_.session.open_ledger(ledger.name, ledger.scale, kCarriedChange); });
  if (opened) return {};
  if (!is_answer(opened.error())) return opened.error();
  target_.report({position, "ledger", ledger.name, "opened", code_name(opened.error().code)});
  return {};
}

Result<void> CarriedAccounts::open_account(Position position, uint32_t index) {
  CASBOOK_ASSERT(accounts_.contains(index));  // learn() has had the record.
  const AccountInfo& old = accounts_.at(index);
  const auto ledger = find_old_ledger(old.account.ledger);
  const auto open = [&] {
    return target_.session.open_account(old.id, {ledger->name, old.limits, old.code, old.user_data},
                                        kCarriedChange);
  };
  const auto opened = ledger ? call_with_retries(open) : ledger.error();
  if (!opened && !is_answer(opened.error())) return opened.error();
  if (translate(index))
    wanted_[index] = {{{old.limits, old.code}}, position};
  else
    target_.report({position, "account", old.id.value.text(), "opened",
                    code_name(opened ? Code::ledger_exists : opened.error().code)});
  return {};
}

Result<void> CarriedAccounts::apply(Account account, const AccountProperties& after) {
  Session& session = target_.session;
  const auto done = call_with_retries([&] {
    if (!after.is_closed) return session.change_account(account, after.change, kCarriedChange);
    return *after.is_closed ? session.close_account(account, kCarriedChange)
                            : session.reopen_account(account, kCarriedChange);
  });
  return done || !is_answer(done.error()) ? done : Result<void>();
}

Result<void> CarriedAccounts::change_account(Position position, const ChangedAccount& change) {
  WantedState& wanted = wanted_[change.index];
  wanted.properties.add(change.after);
  wanted.position = position;
  const auto account = translate(change.index);
  const auto info = account ? target_.book.account_info(*account) : account.error();
  if (!info || target_.later.take_change(account->index, change)) return {};
  if (change.after.fits(*info) || !change.before.fits(*info)) return {};
  return apply(*account, change.after);
}

Result<void> CarriedAccounts::carry(const log::Record& record, const arena::FixedHeader& layout) {
  if (record.kind == commit::Kind::open_ledger)
    return open_ledger(record.position, read_opened_ledger(record, layout).second);
  if (record.kind == commit::Kind::open_account)
    return open_account(record.position, read_opened_account(record, layout).first);
  const auto change = read_changed_account(record, layout);
  return change ? change_account(record.position, *change) : Result<void>();
}

void CarriedAccounts::report_differences() {
  for (const auto& [index, wanted] : wanted_) {
    const auto account = translate(index);
    const auto info = account ? target_.book.account_info(*account) : account.error();
    if (!info) {
      if (!accounts_.contains(index))
        target_.report({wanted.position, "account", "#" + std::to_string(index), "changed",
                        code_name(Code::account_missing)});
      continue;
    }
    if (wanted.properties.fits(*info)) continue;
    AccountInfo old = *info;
    wanted.properties.apply_to(old);
    target_.report({wanted.position, "account", info->id.value.text(), describe_account(old),
                    describe_account(*info)});
  }
}

}  // namespace casbook::carry
