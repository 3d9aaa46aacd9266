#include "maintenance/carry/carried_accounts.h"

#include "base/assert.h"
#include "book/accounts/account_cells.h"

namespace casbook::daemon {

namespace {

using arena::CellTable;

// The words of one cell that a record writes. The others are 0.
struct WrittenCell {
  uint32_t index = 0;
  uint32_t words = 0;  // a bit for each
  commit::CellImage before{};
  commit::CellImage after{};

  bool has(uint32_t word) const { return words >> word & 1; }
};

// These records write at most one cell of each table.
WrittenCell read_written_cell(const log::Record& record, const arena::FixedHeader& layout,
                              CellTable table) {
  const arena::CellTableExtent extent = arena::extent_of(layout, table);
  const uint64_t units =
      commit::units_of(commit::table_words(layout.geometry, static_cast<uint32_t>(table)));
  WrittenCell cell;
  for (const log::Change& change : std::span(record.changes, record.change_count)) {
    const uint64_t index = (change.unit() - extent.first_unit) / units;
    if (!change.writes() || change.unit() < extent.first_unit || index >= extent.count) continue;
    cell.index = static_cast<uint32_t>(index);
    cell.words |= 1U << change.word();
    cell.before.value[change.word()] = change.old_value;
    cell.after.value[change.word()] = change.new_value;
  }
  return cell;
}

std::string describe_account(const AccountInfo& info) {
  constexpr const char* kFrozen[] = {"no", "debits", "credits", "both"};
  const auto limit = [](std::optional<Amount> amount) {
    return amount ? std::to_string(*amount) : "none";
  };
  return "min_available=" + limit(info.limits.min_available) +
         " max_available=" + limit(info.limits.max_available) +
         " code=" + std::to_string(info.code) +
         " frozen=" + kFrozen[static_cast<size_t>(info.frozen)] +
         " closed=" + (info.closed ? "yes" : "no");
}

}  // namespace

bool CarriedAccounts::Properties::fits(const AccountInfo& info) const {
  return change.limits.value_or(info.limits) == info.limits &&
         change.code.value_or(info.code) == info.code &&
         change.frozen.value_or(info.frozen) == info.frozen &&
         is_closed.value_or(info.closed) == info.closed;
}

void CarriedAccounts::Properties::add(const Properties& later) {
  if (later.change.limits) change.limits = later.change.limits;
  if (later.change.code) change.code = later.change.code;
  if (later.change.frozen) change.frozen = later.change.frozen;
  if (later.is_closed) is_closed = later.is_closed;
  position = later.position;
}

void CarriedAccounts::learn(const log::Record& record, const arena::FixedHeader& layout) {
  if (record.kind == commit::Kind::open_ledger) {
    const WrittenCell ledger = read_written_cell(record, layout, CellTable::ledgers);
    ledgers_[ledger.index] = book::decode_ledger(ledger.index, ledger.after);
  } else if (record.kind == commit::Kind::open_account) {
    const WrittenCell hot = read_written_cell(record, layout, CellTable::accounts);
    accounts_[hot.index] =
        book::decode_account(hot.after.value[book::kTraits],
                             read_written_cell(record, layout, CellTable::profiles).after);
  }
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
  const auto opened = call_patiently(
      [&] { return target_.session.open_ledger(ledger.name, ledger.scale, kCarriedChange); });
  if (opened) return {};
  if (!is_answer(opened.error())) return opened.error();
  target_.report({position, "ledger", ledger.name, "opened", code_name(opened.error().code)});
  return {};
}

Result<void> CarriedAccounts::open_account(Position position, uint32_t index) {
  const AccountInfo& old = accounts_.at(index);
  const auto ledger = find_old_ledger(old.account.ledger);
  const auto open = [&] {
    return target_.session.open_account(old.id, {ledger->name, old.limits, old.code, old.user_data},
                                        kCarriedChange);
  };
  const auto opened = ledger ? call_patiently(open) : ledger.error();
  if (!opened && !is_answer(opened.error())) return opened.error();
  if (translate(index))
    wanted_[index] = {{old.limits, old.code}, {}, position};
  else
    target_.report({position, "account", old.id.value.text(), "opened",
                    code_name(opened ? Code::ledger_exists : opened.error().code)});
  return {};
}

Result<void> CarriedAccounts::apply(Account account, const Properties& after) {
  Session& session = target_.session;
  const auto done = call_patiently([&] {
    if (!after.is_closed) return session.change_account(account, after.change, kCarriedChange);
    return *after.is_closed ? session.close_account(account, kCarriedChange)
                            : session.reopen_account(account, kCarriedChange);
  });
  return done || !is_answer(done.error()) ? done : Result<void>();
}

Result<void> CarriedAccounts::change_account(const log::Record& record,
                                             const arena::FixedHeader& layout) {
  const WrittenCell hot = read_written_cell(record, layout, CellTable::accounts);
  const WrittenCell profile = read_written_cell(record, layout, CellTable::profiles);
  if (!hot.has(book::kTraits)) return {};
  const AccountInfo was = book::decode_account(hot.before.value[book::kTraits], profile.before);
  const AccountInfo is = book::decode_account(hot.after.value[book::kTraits], profile.after);
  const auto select = [&](const AccountInfo& info) {
    Properties properties{.position = record.position};
    if (profile.has(book::kMinAvailable) && was.limits != is.limits)
      properties.change.limits = info.limits;
    if (was.code != is.code) properties.change.code = info.code;
    if (was.frozen != is.frozen) properties.change.frozen = info.frozen;
    if (was.closed != is.closed) properties.is_closed = info.closed;
    return properties;
  };
  const Properties after = select(is);
  wanted_[hot.index].add(after);
  const auto account = translate(hot.index);
  const auto info = account ? target_.book.account_info(*account) : account.error();
  if (!info || after.fits(*info) || !select(was).fits(*info)) return {};
  return apply(*account, after);
}

Result<void> CarriedAccounts::carry(const log::Record& record, const arena::FixedHeader& layout) {
  if (record.kind == commit::Kind::open_ledger)
    return open_ledger(record.position,
                       ledgers_.at(read_written_cell(record, layout, CellTable::ledgers).index));
  if (record.kind == commit::Kind::open_account)
    return open_account(record.position,
                        read_written_cell(record, layout, CellTable::accounts).index);
  return change_account(record, layout);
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
    if (wanted.fits(*info)) continue;
    AccountInfo old = *info;
    old.limits = wanted.change.limits.value_or(old.limits);
    old.code = wanted.change.code.value_or(old.code);
    old.frozen = wanted.change.frozen.value_or(old.frozen);
    old.closed = wanted.is_closed.value_or(old.closed);
    target_.report({wanted.position, "account", info->id.value.text(), describe_account(old),
                    describe_account(*info)});
  }
}

}  // namespace casbook::daemon
