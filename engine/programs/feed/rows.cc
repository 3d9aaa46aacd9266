#include "feed/rows.h"

#include <cinttypes>
#include <utility>

#include "book/accounts/payment_record.h"
#include "book/accounts/shown_payments.h"
#include "support/amount_text.h"
#include "support/time_text.h"
#include "support/words.h"

namespace casbook::feed {

namespace {

Json cell_of(const ExternalId& id) {
  return id.kind() == ExternalId::Kind::none ? Json() : Json(as_utf8(id.text()));
}
// A long ID has one spelling, by which users search. Its digest is only the book's own key.
Json canonical_cell_of(const PaymentId& id) {
  return cell_of(id.value.has_digest() ? id.value : id.value.canonical());
}
Json cell_of(Position position) { return std::to_string(position.value); }
Json cell_of(std::optional<Amount> amount, const AccountInfo& account) {
  return amount ? Json(format_amount(*amount, account.scale)) : Json();
}
Json cell_of(const std::array<uint64_t, 2>& user_data) {
  if (user_data[0] == 0 && user_data[1] == 0) return {};
  char digits[33];
  std::snprintf(digits, sizeof digits, "%016" PRIx64 "%016" PRIx64, user_data[1], user_data[0]);
  return digits;
}

Json account_row(const AccountInfo& account) {
  return {{"id", cell_of(account.id.value)},
          {"ledger", account.ledger},
          {"scale", account.scale},
          {"min_available", cell_of(account.limits.min_available, account)},
          {"max_available", cell_of(account.limits.max_available, account)},
          {"code", account.code},
          {"user_data", cell_of(account.user_data)},
          {"frozen", frozen_name(account.frozen)},
          {"closed", account.closed},
          {"opened_at", format_time(account.opened_ms)},
          {"position", cell_of(account.position)}};
}

Json cell_of_user(std::string_view user) { return user.empty() ? Json() : Json(as_utf8(user)); }

Json hold_state_row(const HoldInfo& hold, const AccountInfo& account) {
  const bool is_open = hold.state == HoldState::open;
  return {{"canonical_id", canonical_cell_of(hold.id)},
          {"account", cell_of(account.id.value)},
          {"state", hold_state_name(hold.state)},
          {"amount", cell_of(hold.amount, account)},
          {"captured", cell_of(hold.captured, account)},
          {"ended_position", is_open ? Json() : cell_of(hold.ended)},
          {"ended_at", is_open ? Json() : Json(format_time(hold.ended_ms))}};
}

}  // namespace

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
    changed_.insert(account);
    if (record.kind != log::Kind::open_account) return;
    funds = {{0, 0}};
  } else {
    funds.words[change.word()] = static_cast<Amount>(change.new_value);
  }
  funds.position = record.position;
  moved_.insert(account);
}

void RowMaker::add_payment(const PaymentInfo& payment, uint32_t item) {
  Json postings = Json::array();
  for (const Posting& posting : book::postings_of(payment)) {
    const AccountInfo account = describe(posting.account.index);
    const size_t line = postings.size();
    postings += Json{{"line", line},
                     {"account", as_utf8(book::name_party(payment, line, account.id.value.text()))},
                     {"ledger", account.ledger},
                     {"amount", cell_of(book::signed_amount(posting), account)}};
    if (book::is_booked_elsewhere(payment, line)) postings.back()["remote"] = true;
  }
  add(RowKind::payment,
      {{"position", cell_of(payment.position)},
       {"item", item},
       {"id", cell_of(payment.id.value)},
       {"canonical_id", canonical_cell_of(payment.id)},
       {"kind", payment_kind_name(payment.kind)},
       {"related", canonical_cell_of(payment.related)},
       {"booked_at", format_time(payment.time_ms)},
       {"code", payment.code},
       {"user_data", cell_of(payment.user_data)},
       {"reference", payment.reference().empty() ? Json() : Json(as_utf8(payment.reference()))},
       {"made_by", cell_of_user(payment.user())},
       {"counterparty", cell_of(payment.counterparty.account.value)},
       {"postings", std::move(postings)}});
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
  Json row = hold_state_row(hold, describe(hold.account.index));
  if (hold.state != HoldState::open) {
    row["ended_by"] = cell_of_user(step.user());
    return add(RowKind::hold_end, std::move(row));
  }
  row["changed_position"] = cell_of(step.position);
  add(RowKind::hold_change, std::move(row));
}

void RowMaker::add_gap(uint64_t first_lsn, uint64_t last_lsn, Position snapshot) {
  add(RowKind::gap,
      {{"first_lsn", first_lsn}, {"last_lsn", last_lsn}, {"snapshot_position", cell_of(snapshot)}});
}

void RowMaker::add_account(const AccountBalance& balance, Position snapshot) {
  show(snapshot);
  funds_[balance.account.index] = {{balance.available, balance.held}, snapshot};
  moved_.insert(balance.account.index);
  changed_.insert(balance.account.index);
}

void RowMaker::add_hold(const HoldInfo& hold, std::string_view user) {
  show(std::max(hold.placed, hold.ended));
  const AccountInfo account = describe(hold.account.index);
  Json row{{"position", cell_of(hold.placed)},         {"id", cell_of(hold.id.value)},
           {"amount", cell_of(hold.amount, account)},  {"code", hold.code},
           {"placed_at", format_time(hold.placed_ms)}, {"made_by", cell_of_user(user)}};
  row.update(hold_state_row(hold, account));
  add(RowKind::hold, std::move(row));
}

Json RowMaker::balance_row(uint32_t account) {
  Funds& funds = funds_[account];
  for (const uint32_t word : {book::kAvailable, book::kHeld}) {
    if (funds.words[word]) continue;
    const auto today = commit::peek_word(core_.store, core_.tables.account(account), word);
    if (today.version <= funds.position.value) funds.words[word] = static_cast<Amount>(today.value);
  }
  const AccountInfo info = describe(account);
  return {{"account", cell_of(info.id.value)},
          {"ledger", info.ledger},
          {"available", cell_of(funds.words[book::kAvailable], info)},
          {"held", cell_of(funds.words[book::kHeld], info)},
          {"position", cell_of(funds.position)}};
}

Rows RowMaker::take() {
  if (only_balances_) changed_.clear();
  for (const uint32_t account : std::exchange(changed_, {})) {
    const AccountInfo info = describe(account);
    show(info.position);
    add(RowKind::account, account_row(info));
  }
  for (const uint32_t account : std::exchange(moved_, {}))
    add(RowKind::balance, balance_row(account));
  return std::exchange(rows_, {});
}

}  // namespace casbook::feed
