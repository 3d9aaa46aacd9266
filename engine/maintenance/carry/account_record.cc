#include "maintenance/carry/account_record.h"

#include "base/assert.h"
#include "book/accounts/account_cells.h"
#include "book/layout.h"

namespace casbook::carry {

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

}  // namespace

std::pair<uint32_t, LedgerInfo> read_opened_ledger(const log::Record& record,
                                                   const arena::FixedHeader& layout) {
  CASBOOK_ASSERT(record.kind == commit::Kind::open_ledger);
  const WrittenCell ledger = read_written_cell(record, layout, CellTable::ledgers);
  return {ledger.index, book::decode_ledger(ledger.index, ledger.after)};
}

std::pair<uint32_t, AccountInfo> read_opened_account(const log::Record& record,
                                                     const arena::FixedHeader& layout) {
  CASBOOK_ASSERT(record.kind == commit::Kind::open_account);
  const WrittenCell hot = read_written_cell(record, layout, CellTable::accounts);
  const WrittenCell profile = read_written_cell(record, layout, CellTable::profiles);
  return {hot.index, book::decode_account(hot.after.value[book::kTraits], profile.after)};
}

bool AccountProperties::fits(const AccountInfo& info) const {
  return change.limits.value_or(info.limits) == info.limits &&
         change.code.value_or(info.code) == info.code &&
         change.frozen.value_or(info.frozen) == info.frozen &&
         is_closed.value_or(info.closed) == info.closed;
}

void AccountProperties::add(const AccountProperties& later) {
  if (later.change.limits) change.limits = later.change.limits;
  if (later.change.code) change.code = later.change.code;
  if (later.change.frozen) change.frozen = later.change.frozen;
  if (later.is_closed) is_closed = later.is_closed;
}

void AccountProperties::apply_to(AccountInfo& info) const {
  info.limits = change.limits.value_or(info.limits);
  info.code = change.code.value_or(info.code);
  info.frozen = change.frozen.value_or(info.frozen);
  info.closed = is_closed.value_or(info.closed);
}

std::string ChangedAccount::key() const {
  AccountInfo was;
  AccountInfo is;
  before.apply_to(was);
  after.apply_to(is);
  return describe_account(was) + " " + describe_account(is);
}

std::optional<ChangedAccount> read_changed_account(const log::Record& record,
                                                   const arena::FixedHeader& layout) {
  const auto kind = static_cast<RecordKind>(record.kind);
  if (kind != RecordKind::set_limits && kind != RecordKind::change_account &&
      kind != RecordKind::close_account)
    return std::nullopt;
  const WrittenCell hot = read_written_cell(record, layout, CellTable::accounts);
  const WrittenCell profile = read_written_cell(record, layout, CellTable::profiles);
  if (!hot.has(book::kTraits)) return std::nullopt;
  const AccountInfo was = book::decode_account(hot.before.value[book::kTraits], profile.before);
  const AccountInfo is = book::decode_account(hot.after.value[book::kTraits], profile.after);
  const auto select = [&](const AccountInfo& info) {
    AccountProperties properties;
    if (profile.has(book::kMinAvailable) && was.limits != is.limits)
      properties.change.limits = info.limits;
    if (was.code != is.code) properties.change.code = info.code;
    if (was.frozen != is.frozen) properties.change.frozen = info.frozen;
    if (was.closed != is.closed) properties.is_closed = info.closed;
    return properties;
  };
  return ChangedAccount{hot.index, select(was), select(is)};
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

}  // namespace casbook::carry
