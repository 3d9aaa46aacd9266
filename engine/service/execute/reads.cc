#include "service/execute/reads.h"

#include "api/payment_search.h"
#include "api/refusal.h"
#include "log/log_reader.h"
#include "service/execute/payment_views.h"
#include "service/requests/hold_page.h"
#include "service/requests/validation.h"

namespace casbook::service {

using client::checked_account;
using client::checked_cursor;

Result<AccountInfo> check_account(const Reading& in, Account account, Right right) {
  auto info = in.core.accounts.info(account);
  if (info && !in.rights.has_over_account(right, info->ledger, info->id))
    return in.rights.lacks(right);
  return info;
}

Result<AccountInfo> find_account(const Reading& in, const AccountId& id, Right right) {
  const Rights& rights = in.rights;
  if (!rights.has_over_id(right, id)) return rights.lacks(right, id.value.text());
  if (const auto account = in.core.accounts.find(id)) {
    auto info = check_account(in, *account, right);
    if (info || info.error().code != Code::no_permission) return info;
  }
  if (const auto route = in.book.route(id); route && !route->is_here) return Code::slot_moved;
  const std::string name = "account " + base::quoted(id.value.text());
  if (rights.has_over_account(right, {}, id)) return base::error_of(Code::account_missing, name);
  return base::error_for(base::Reason::hidden_account, name, rights.name);
}

client::AccountView view_account(const AccountInfo& account, const Balance& balance) {
  return {.id = account.id.value.text(),
          .ledger = account.ledger,
          .scale = account.scale,
          .available = balance.available,
          .held = balance.held,
          .limits = account.limits,
          .code = account.code,
          .frozen = account.frozen,
          .closed = account.closed,
          .opened_ms = account.opened_ms,
          .position = balance.position};
}

client::HoldView view_hold(const HoldInfo& hold, const AccountInfo& account) {
  const auto not_negative = [](std::chrono::milliseconds left) { return std::max(left, {}); };
  return {.id = hold.id.value.text(),
          .account = account.id.value.text(),
          .ledger = account.ledger,
          .scale = account.scale,
          .state = hold.state,
          .amount = hold.amount,
          .captured = hold.captured,
          .code = hold.code,
          .placed_ms = hold.placed_ms,
          .ended_ms = hold.ended_ms,
          .remaining = hold.remaining.transform(not_negative),
          .placed = hold.placed,
          .ended = hold.ended};
}

Result<client::AccountView> execute(const client::ReadAccount& request, const Reading& in) {
  const auto account = find_account(in, checked_account(request.account));
  const auto balance = account ? in.book.balance(account->account) : account.error();
  if (!balance) return balance.error();
  return view_account(*account, *balance);
}

// Payers of other slots may have used the same ID, so their hold counts as one that has moved.
Result<client::HoldView> execute(const client::ReadHold& request, const Reading& in) {
  const book::PayerSlot slot = in.routed_slot ? in.routed_slot : slot_of_payer(request.payer);
  const auto hold = api::read_hold(in.book, client::checked_payment(request.id), slot);
  if (!hold) return hold.error();
  const AccountId holder{in.core.accounts.id_at(hold->account.index)};
  if (in.routed_slot && slot_of(holder) != in.routed_slot) return Code::slot_moved;
  const auto account = check_account(in, hold->account);
  if (!account) return account.error();
  return view_hold(*hold, *account);
}

Result<client::SettingsView> execute(const client::ReadSettings&, const Reading& in) {
  const auto settings = in.book.settings();
  if (!settings) return settings.error();
  client::SettingsView shown;
  for (const Setting& setting : settings->in_force)
    if (in.rights.may_read_setting(setting.key))
      shown.values.emplace(setting.key, setting.value.value_or(""));
  return shown;
}

Result<client::HoldList> execute(const client::ListHolds& request, const Reading& in) {
  const auto account = find_account(in, checked_account(request.account));
  auto holds = account ? in.book.holds(account->account) : account.error();
  if (!holds) return holds.error();
  const HoldPage page =
      cut_hold_page(std::move(*holds), checked_cursor(request.cursor), request.count);
  client::HoldList list{.next = format_page_cursor(page.next)};
  for (const HoldInfo& hold : page.holds) list.holds.push_back(view_hold(hold, *account));
  return list;
}

Result<client::PaymentPage> execute(const client::ReadStatement& request, const Reading& in) {
  const auto account = find_account(in, checked_account(request.account));
  if (!account) return account.error();
  if (!log::is_journaled(in.core.store))
    return base::error_of(Code::past_missing, "a statement needs a book with a daemon");
  const auto bound = [](int64_t time_ms) {
    return time_ms != 0 ? std::optional(time_ms) : std::nullopt;
  };
  const auto read = in.book.statement(
      account->account, {bound(request.from_ms), bound(request.to_ms), request.newest_first,
                         checked_cursor(request.cursor), request.count, in.search_time});
  auto lines = read ? view_lines(in.core, account->account, read->lines) : read.error();
  if (!lines) return lines.error();
  return client::PaymentPage{std::move(*lines), format_page_cursor(read->next)};
}

}  // namespace casbook::service
