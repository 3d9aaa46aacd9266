// Reads accounts, holds, leases and settings.
#include "service/queries/queries.h"

#include "book/accounts/slot_table.h"
#include "book/pay/money_rules.h"
#include "service/history/history_query.h"
#include "service/requests/hold_page.h"

namespace casbook::service {
namespace {

constexpr size_t kAccountsInPageMax = 65'536;
constexpr size_t kHoldersInPageMax = 16'384;

Result<Balance> read_ring_balance(const Book& book, Account account, Position at) {
  if (at == Position{}) return book.balance(account);
  const auto balances = book.balances({&account, 1}, at);
  return balances ? Result(balances->front()) : balances.error();
}

Result<BookSnapshot> take_present_snapshot(const Book& book) {
  constexpr uint32_t kTriesMax = 10;  // A ring that turns over meanwhile overruns a snapshot.
  auto now = book.snapshot();
  for (uint32_t i = 1; i < kTriesMax && !now; ++i) now = book.snapshot();
  return now;
}

// Gives the accounts their balances of that moment, and removes those that were opened later.
Result<void> rewind_accounts(std::vector<AccountDetails>& accounts,
                             std::span<const Account> handles, const RequestedMoment& at,
                             const Inquiry& in, Position& position) {
  const auto then = read_past_balances(in.history.book, in.history.directory, handles, at);
  if (!then) return then.error();
  position = then->position;
  size_t kept = 0;
  for (const AccountBalance& balance : then->accounts) {
    const auto handle =
        std::ranges::lower_bound(handles, balance.account.index, {}, &Account::index);
    const auto place = static_cast<size_t>(handle - handles.begin());
    CASBOOK_ASSERT(place >= kept && place < accounts.size());
    if (place != kept) accounts[kept] = std::move(accounts[place]);
    client::AccountView& view = accounts[kept++].view;
    std::tie(view.available, view.held, view.position) =
        std::tie(balance.available, balance.held, position);
  }
  accounts.resize(kept);
  return {};
}

// Unlike a client, the command shows for how long a hold has been due.
client::HoldView view_due_hold(const HoldInfo& hold, const AccountInfo& account) {
  client::HoldView view = view_hold(hold, account);
  view.remaining = hold.remaining;
  return view;
}

}  // namespace

Result<AccountInfo> find_readable_account(const Inquiry& in, const std::string& id) {
  AccountId parsed;
  if (auto checked = parse_id("account", id, parsed); !checked) return checked.error();
  if (!in.is_by_name())
    return in.rights.has(Right::read) ? find_account(in, parsed) : in.rights.lacks(Right::read);
  const auto account = in.book.find_account(parsed);
  return account ? in.book.account_info(*account) : account.error();
}

bool is_listed(const AccountInfo& account, const AccountFilter& filter, const Rights& rights) {
  return (filter.ledger.empty() || account.ledger == filter.ledger) &&
         filter.code.value_or(account.code) == account.code &&
         (filter.prefix.empty() || account.id.value.text().starts_with(filter.prefix)) &&
         rights.has_over_account(Right::read, account.ledger, account.id);
}

AccountDetails detail_account(const AccountInfo& account, const Balance& balance,
                              const Rights& rights) {
  return {view_account(account, balance),
          rights.has_everywhere(Right::read) ? account.account : Account{}};
}

Result<void> check_time(std::optional<int64_t> time_ms) {
  constexpr int64_t kTimeMsMax = int64_t{1} << 52;
  if (!time_ms || (*time_ms >= -kTimeMsMax && *time_ms <= kTimeMsMax)) return {};
  return bad_word("time", "milliseconds since 1970", std::to_string(*time_ms));
}

Result<AccountDetails> execute(const ReadBalance& request, const Inquiry& in) {
  const RequestedMoment& at = request.at;
  if (auto checked = check_time(at.before_ms); !checked) return checked.error();
  const auto account = find_readable_account(in, request.account);
  if (!account) return account.error();
  auto balance = read_ring_balance(in.book, account->account, at.position);
  const bool has_left_ring = !balance && balance.error().code == Code::overrun;
  if (at.before_ms || (has_left_ring && !at.is_now()))
    balance = only_balance_of(read_past_balances(in.history.book, in.history.directory,
                                                 {&account->account, 1}, at, true));
  return balance ? Result(detail_account(*account, *balance, in.rights)) : balance.error();
}

// The cursor names an account, because an index would count the hidden ones.
Result<ListAccounts::Answer> execute(const ListAccounts& request, const Inquiry& in) {
  if (auto allowed = in.rights.expect(Right::read); !allowed) return allowed.error();
  if (auto checked = check_time(request.at.before_ms); !checked) return checked.error();
  const bool is_sharded = book::SlotTable(in.core.store).own_group() != 0;
  if (is_sharded && !in.is_by_name())
    return base::bad_argument("the accounts of a sharded deployment have no common position");
  const auto last =
      request.cursor ? find_readable_account(in, request.cursor->last) : AccountInfo{};
  if (!last) return last.error();
  const uint32_t first_index = request.cursor ? last->account.index + 1 : 0;
  const RequestedMoment at =
      request.cursor ? RequestedMoment{request.cursor->position} : request.at;

  auto taken = at.position != Position{} ? in.book.snapshot(at.position) : Code::overrun;
  const bool lacks_moment = !taken && taken.error().code == Code::overrun;
  if (lacks_moment) taken = take_present_snapshot(in.book);
  if (!taken) return taken.error();

  const size_t count = std::clamp<size_t>(request.count, 1, in.limit(kAccountsInPageMax));
  ListAccounts::Answer page;
  std::vector<Account> handles;
  for (const AccountBalance& line : taken->accounts) {
    if (line.account.index < first_index) continue;
    const auto info = in.book.account_info(line.account);
    if (!info) return info.error();
    if (!is_listed(*info, request.filter, in.rights)) continue;
    if (handles.size() == count) {
      page.next = {page.items.back().view.id, taken->position};
      break;
    }
    handles.push_back(line.account);
    page.items.push_back(
        detail_account(*info, {line.available, line.held, taken->position}, in.rights));
    // What a slot has left behind is empty, and no balance.
    const auto now = is_sharded ? in.book.balance(line.account) : Balance{};
    page.items.back().has_moved = !now && now.error().code == Code::slot_moved;
  }
  if (!lacks_moment || at.is_now()) return page;
  Position position;
  if (auto rewound = rewind_accounts(page.items, handles, at, in, position); !rewound)
    return rewound.error();
  if (position == Position{}) page.next.reset();  // The moment precedes the book.
  if (page.next) page.next->position = position;
  return page;
}

Result<HoldDetails> execute(const InspectHold& request, const Inquiry& in) {
  if (auto allowed = in.rights.expect(Right::read); !allowed) return allowed.error();
  PaymentId id;
  if (auto checked = parse_id("hold", request.id, id); !checked) return checked.error();
  const book::PayerSlot slot = slot_of_payer(request.payer);
  const auto hold = api::read_hold(in.book, id, slot);
  // The request has reached the right group, so the ID of another slot's payer must not redirect
  // it.
  if (!hold && hold.error().code == Code::slot_moved && !in.is_by_name())
    return book::hold_missing(id);
  if (!hold) return hold.error();
  const AccountId holder{in.core.accounts.id_at(hold->account.index)};
  if (in.routed_slot && slot_of(holder) != in.routed_slot) return book::hold_missing(id);
  const auto account = check_account(in, hold->account);
  if (!account) return account.error();
  if (!in.reads_all()) return HoldDetails{view_due_hold(*hold, *account)};
  const auto cell = book::HoldTable(in.core.store, in.core.tables).recall_hold(id, slot);
  if (!cell) return cell.error();
  return HoldDetails{view_due_hold(*hold, *account), account->account,
                     book::answer_of_hold(*cell).content};
}

Result<ListOpenHolds::Answer> execute(const ListOpenHolds& request, const Inquiry& in) {
  if (auto allowed = in.rights.expect(Right::read); !allowed) return allowed.error();
  std::optional<Account> holder;
  if (!request.account.empty()) {
    const auto found = find_readable_account(in, request.account);
    if (!found) return found.error();
    holder = found->account;
  }
  auto holds = in.book.holds(holder);
  if (!holds) return holds.error();
  if (!holder && !in.reads_all())
    std::erase_if(*holds, [&](const HoldInfo& hold) {
      const auto account = check_account(in, hold.account);
      return !account && account.error().code == Code::no_permission;
    });
  const HoldPage cut = cut_hold_page(std::move(*holds), request.cursor.value_or(Position{}),
                                     in.is_by_name() ? UINT32_MAX : kHoldersInPageMax);
  ListOpenHolds::Answer page;
  if (cut.next != Position{}) page.next = cut.next;
  for (const HoldInfo& hold : cut.holds) {
    const auto account = check_account(in, hold.account);
    if (!account) return account.error();
    page.items.push_back(view_due_hold(hold, *account));
  }
  return page;
}

// A stored name does not show whose long key it is a part of, so a prefix cannot be applied.
Result<LeasePage> execute(const ListLeases& request, const Inquiry& in) {
  if (auto allowed = in.rights.expect_unrestricted_read(); !allowed) return allowed.error();
  const ClusterStatus cluster = in.book.activity().cluster;
  LeasePage page{in.book.leases(), {}, !cluster.clustered || cluster.leads};
  std::vector<LeaseInfo>& leases = page.items;
  std::erase_if(leases, [&](const LeaseInfo& lease) { return lease.name <= request.cursor; });
  std::ranges::sort(leases, {},
                    [](const LeaseInfo& one) { return std::tie(one.name, one.lease.token); });
  // A page never ends between the holders of one name.
  size_t end = std::min(in.limit(kHoldersInPageMax), leases.size());
  while (end < leases.size() && leases[end].name == leases[end - 1].name) ++end;
  if (end < leases.size()) page.next = leases[end - 1].name;
  leases.resize(end);
  return page;
}

// Only a process that has the book's file sees the settings that define users.
Result<Settings> execute(const InspectSettings&, const Inquiry& in) {
  if (auto allowed = in.rights.expect(Right::settings); !allowed) return allowed.error();
  auto settings = in.book.settings();
  if (!settings || in.is_by_name()) return settings;
  const auto is_hidden = [&](const Setting& one) { return !in.rights.may_read_setting(one.key); };
  std::erase_if(settings->in_force, is_hidden);
  std::erase_if(settings->history, is_hidden);
  return settings;
}

}  // namespace casbook::service
