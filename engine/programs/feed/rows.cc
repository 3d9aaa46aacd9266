#include "feed/rows.h"

#include <algorithm>
#include <format>
#include <utility>

#include "book/accounts/payment_record.h"
#include "book/accounts/shown_payments.h"
#include "support/amount_text.h"
#include "support/time_text.h"
#include "support/words.h"

namespace casbook::feed {

namespace {

using cli::JsonText;
using Cell = std::optional<std::string>;  // or null

constexpr size_t kPartyCountMax = 100'000;  // that are kept between batches, in about 15 MB

Cell cell_of(const ExternalId& id) {
  return id.kind() == ExternalId::Kind::none ? Cell() : as_utf8(id.text());
}
// A long ID has one spelling, by which users search. Its digest is only the book's own key.
Cell canonical_cell_of(const PaymentId& id) {
  return cell_of(id.value.has_digest() ? id.value : id.value.canonical());
}
std::string cell_of(Position position) { return std::to_string(position.value); }
Cell cell_of(std::optional<Amount> amount, uint32_t scale) {
  return amount ? format_amount(*amount, scale) : Cell();
}
Cell cell_of(const std::array<uint64_t, 2>& user_data) {
  if (user_data[0] == 0 && user_data[1] == 0) return {};
  return std::format("{:016x}{:016x}", user_data[1], user_data[0]);
}
Cell cell_of_text(std::string_view text) { return text.empty() ? Cell() : as_utf8(text); }

void describe_account(const AccountInfo& account, JsonText& row) {
  row["id"] = cell_of(account.id.value);
  row["ledger"] = account.ledger;
  row["scale"] = account.scale;
  row["min_available"] = cell_of(account.limits.min_available, account.scale);
  row["max_available"] = cell_of(account.limits.max_available, account.scale);
  row["code"] = account.code;
  row["user_data"] = cell_of(account.user_data);
  row["frozen"] = frozen_name(account.frozen);
  row["closed"] = account.closed;
  row["opened_at"] = format_time(account.opened_ms);
  row["position"] = cell_of(account.position);
}

std::vector<uint32_t> take_in_order(std::vector<uint32_t>& accounts) {
  std::ranges::sort(accounts);
  accounts.erase(std::ranges::unique(accounts).begin(), accounts.end());
  return std::exchange(accounts, {});
}

}  // namespace

void RowMaker::add(RowKind kind, const auto& describe_row) {
  JsonText row;
  row["type"] = kRowKindNames[std::to_underlying(kind)];
  describe_row(row);
  rows_.by_kind[std::to_underlying(kind)].lines.append(row.text()) += '\n';
}

const RowMaker::Party& RowMaker::find_party(uint32_t account) {
  if (const auto known = parties_.find(account); known != parties_.end()) return known->second;
  const AccountInfo info = describe(account);
  return parties_[account] = {as_utf8(info.id.value.text()), info.ledger, info.scale};
}

void RowMaker::add_record(const log::Record& record) {
  show(record.position);
  for (const log::Change& change : std::span(record.changes, record.change_count))
    if (const uint64_t account = core_.tables.account_of(change.unit());
        account != UINT64_MAX && change.writes())
      add_change(static_cast<uint32_t>(account), change, record);
  if (only_balances_) return;
  uint32_t item = 0;
  for (const PaymentInfo& payment : book::read_shown_payments(core_.tables, record)) {
    if (!payment.executed) continue;
    if (book::is_transfer(payment.kind)) add_payment(payment, item++);
    if (book::concerns_hold(payment)) add_hold_step(payment);
  }
}

void RowMaker::add_change(uint32_t account, const log::Change& change, const log::Record& record) {
  Funds& funds = funds_[account];
  if (record.position < funds.position) return;  // already covered by a snapshot
  if (change.word() > book::kHeld) {
    changed_.push_back(account);
    if (record.kind != log::Kind::open_account) return;
    funds = {{0, 0}};
  } else {
    funds.words[change.word()] = static_cast<Amount>(change.new_value);
  }
  funds.position = record.position;
  moved_.push_back(account);
}

void RowMaker::add_payment(const PaymentInfo& payment, uint32_t item) {
  JsonText postings = JsonText::array();
  for (size_t line = 0; const Posting& posting : book::postings_of(payment)) {
    const Party& party = find_party(posting.account.index);
    const bool is_remote = book::is_booked_elsewhere(payment, line);
    JsonText row;
    row["line"] = line;
    if (is_remote) row["account"] = as_utf8(book::name_party(payment, line, {}));
    if (!is_remote) row["account"] = party.id;
    row["ledger"] = party.ledger;
    row["amount"] = format_amount(book::signed_amount(posting), party.scale);
    if (is_remote) row["remote"] = true;
    postings.push_back(row);
    ++line;
  }
  add(RowKind::payment, [&](JsonText& row) {
    row["position"] = cell_of(payment.position);
    row["item"] = item;
    row["id"] = cell_of(payment.id.value);
    row["canonical_id"] = canonical_cell_of(payment.id);
    row["kind"] = payment_kind_name(payment.kind);
    row["related"] = canonical_cell_of(payment.related);
    row["booked_at"] = format_time(payment.time_ms);
    row["code"] = payment.code;
    row["user_data"] = cell_of(payment.user_data);
    row["reference"] = cell_of_text(payment.reference());
    row["made_by"] = cell_of_text(payment.user());
    row["counterparty"] = cell_of(payment.counterparty.account.value);
    row["postings"] = postings;
  });
}

// The row of a placed hold has the amount earlier, among the fields that precede these.
void RowMaker::add_hold_state(const HoldInfo& hold, bool has_amount, JsonText& row) {
  const Party& party = find_party(hold.account.index);
  const bool is_open = hold.state == HoldState::open;
  row["canonical_id"] = canonical_cell_of(hold.id);
  row["account"] = party.id;
  row["state"] = hold_state_name(hold.state);
  if (!has_amount) row["amount"] = format_amount(hold.amount, party.scale);
  row["captured"] = format_amount(hold.captured, party.scale);
  row["ended_position"] = is_open ? Cell() : cell_of(hold.ended);
  row["ended_at"] = is_open ? Cell() : format_time(hold.ended_ms);
}

void RowMaker::add_hold_step(const PaymentInfo& step) {
  HoldInfo hold{.id = book::hold_id_of(step),
                .account = step.hold.account,
                .state = book::hold_state_after(step),
                .amount = step.hold.amount,
                .captured = step.hold.captured};
  if (step.kind == PaymentKind::hold) {
    hold.code = step.code;
    hold.placed = step.position;
    hold.placed_ms = step.time_ms;
    return add_hold(hold, step.user());
  }
  hold.ended = step.position;
  hold.ended_ms = step.time_ms;
  const bool is_open = hold.state == HoldState::open;
  add(is_open ? RowKind::hold_change : RowKind::hold_end, [&](JsonText& row) {
    add_hold_state(hold, false, row);
    if (is_open) row["changed_position"] = cell_of(step.position);
    if (!is_open) row["ended_by"] = cell_of_text(step.user());
  });
}

void RowMaker::add_gap(uint64_t first_lsn, uint64_t last_lsn, Position snapshot) {
  add(RowKind::gap, [&](JsonText& row) {
    row["first_lsn"] = first_lsn;
    row["last_lsn"] = last_lsn;
    row["snapshot_position"] = cell_of(snapshot);
  });
}

void RowMaker::add_account(const AccountBalance& balance, Position snapshot) {
  show(snapshot);
  funds_[balance.account.index] = {{balance.available, balance.held}, snapshot};
  moved_.push_back(balance.account.index);
  changed_.push_back(balance.account.index);
}

void RowMaker::add_hold(const HoldInfo& hold, std::string_view user) {
  show(std::max(hold.placed, hold.ended));
  add(RowKind::hold, [&](JsonText& row) {
    row["position"] = cell_of(hold.placed);
    row["id"] = cell_of(hold.id.value);
    row["amount"] = format_amount(hold.amount, find_party(hold.account.index).scale);
    row["code"] = hold.code;
    row["placed_at"] = format_time(hold.placed_ms);
    row["made_by"] = cell_of_text(user);
    add_hold_state(hold, true, row);
  });
}

void RowMaker::add_balance(uint32_t account) {
  Funds& funds = funds_[account];
  for (const uint32_t word : {book::kAvailable, book::kHeld}) {
    if (funds.words[word]) continue;
    const auto today = commit::peek_word(core_.store, core_.tables.account(account), word);
    if (today.version <= funds.position.value) funds.words[word] = static_cast<Amount>(today.value);
  }
  const Party& party = find_party(account);
  if (only_balances_)
    rows_.by_kind[std::to_underlying(RowKind::balance)].accounts.push_back(party.id);
  add(RowKind::balance, [&](JsonText& row) {
    row["account"] = party.id;
    row["ledger"] = party.ledger;
    row["available"] = cell_of(funds.words[book::kAvailable], party.scale);
    row["held"] = cell_of(funds.words[book::kHeld], party.scale);
    row["position"] = cell_of(funds.position);
  });
}

const Rows& RowMaker::complete() {
  if (only_balances_) changed_.clear();
  for (const uint32_t account : take_in_order(changed_)) {
    const AccountInfo info = describe(account);
    show(info.position);
    add(RowKind::account, [&](JsonText& row) { describe_account(info, row); });
  }
  for (const uint32_t account : take_in_order(moved_)) add_balance(account);
  return rows_;
}

// The buffers keep their memory for the next batch.
void RowMaker::clear() {
  for (RowList& list : rows_.by_kind) list.lines.clear(), list.accounts.clear();
  rows_.shown = {};
  if (parties_.size() > kPartyCountMax) parties_.clear();
}

}  // namespace casbook::feed
