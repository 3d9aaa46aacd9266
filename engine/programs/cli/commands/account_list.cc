// account list: all accounts at one position, or their sums.
#include <map>

#include "base/clock.h"
#include "cli/answers.h"
#include "cli/balance_json.h"
#include "cli/book_options.h"
#include "cli/commands/trial_balance.h"
#include "cli/open_book.h"
#include "shared/output.h"

namespace casbook::cli {

namespace {

constexpr CommandText kListAccountsText{
    "list", "List accounts and their balances",
    "The balances are a consistent snapshot at one position, even while other\n"
    "processes make payments.\n"
    "\n"
    "With --at, the option --code compares the current code of each account, and\n"
    "closed or frozen accounts are not marked. With --json, an open account whose\n"
    "code is 0 has only the fields that casbook balance prints.\n"
    "\n"
    "With --from or --to, it prints a trial balance: the opening balance, debits,\n"
    "credits and closing balance of each account, and their totals for each ledger.\n"
    "\n"
    "Examples:\n"
    "  casbook account list demo\n"
    "  casbook account list demo --ledger CZK --prefix shop- --sum\n"
    "  casbook account list demo --at 2026-12-31 --csv\n"
    "  casbook account list demo --from 2026-12-01 --to 2026-12-31"};

struct AccountListArguments {
  std::string book;
  service::AccountFilter filter;
  service::RequestedMoment at;
  service::AskedPeriod period;
  service::LevelOptions level;
  bool as_sums = false, as_csv = false;
};

std::string name_state(const client::AccountView& info) {
  if (info.closed) return "closed";
  if (info.frozen == Frozen::no) return "open";
  return info.frozen == Frozen::both ? "frozen" : std::string("frozen:") + frozen_name(info.frozen);
}

std::vector<Column> account_columns(const AccountListArguments& arguments) {
  std::vector<Column> columns = kBalanceColumns;
  if (arguments.as_sums)
    columns[0] = {"ledger"}, columns[1] = {"accounts", Align::right};
  else if (arguments.at.is_now())
    columns.insert(columns.end(), {{"code", Align::right, "0"}, {"state", Align::left, "open"}});
  // casbook account import needs them.
  if (arguments.as_csv && !arguments.as_sums && arguments.at.is_now())
    columns.insert(columns.end(),
                   {{"min_available", Align::right}, {"max_available", Align::right}});
  return columns;
}

void describe_account(const service::AccountDetails& account, bool is_now, bool as_json,
                      auto& object) {
  const client::AccountView& info = account.view;
  add_balance(info, object);
  const bool is_marked = info.closed || info.frozen != Frozen::no || info.code != 0;
  const bool has_state = is_now && (is_marked || !as_json);
  if (has_state) {
    object["code"] = info.code;
    object["closed"] = info.closed;
    object["frozen"] = frozen_json(info.frozen);
  }
  if (has_state || (is_now && account.has_moved))
    object["state"] = account.has_moved ? "moved" : name_state(info);
  if (!as_json) object["min_available"] = format_limit(info.limits.min_available, info.scale);
  if (!as_json && info.limits.max_available)
    object["max_available"] = format_amount(*info.limits.max_available, info.scale);
}

void warn_if_not_ended(int64_t end_ms, const std::string& fact) {
  if (end_ms - 1 > base::wall_clock_ms())
    print_error("warning: " + fact + ", so later payments can still change these figures");
}

ExitCode list_accounts(const AccountListArguments& arguments, const Common& common) {
  const auto book = open_book(arguments.book, common, client::Access::read, arguments.level);
  if (!book) return refuse(common, book.error());
  if (!arguments.filter.ledger.empty())
    if (const auto ledger = (*book)->find_ledger(arguments.filter.ledger); !ledger)
      return refuse(common, ledger.error());
  const service::AskedPeriod& period = arguments.period;
  if (period.from_ms || period.to_ms) {
    warn_if_not_ended(period.to_ms.value_or(INT64_MAX), "the period has not ended");
    const auto printed = print_trial_balance(
        **book, {period, arguments.filter, arguments.as_sums, common.json, arguments.as_csv});
    return printed ? ExitCode::done : refuse(common, printed.error());
  }
  warn_if_not_ended(arguments.at.before_ms.value_or(0), "--at is in the future");
  struct Totals {
    Sum available = 0, held = 0;
    uint64_t accounts = 0;
    uint32_t scale = 0;
    Position position;
  };
  std::map<std::string, Totals> ledgers;
  std::optional<Table> table;
  const auto add = [&](const service::AccountDetails& account) {
    if (!arguments.as_sums)
      return table->add_row(
          [&](auto& row) { describe_account(account, arguments.at.is_now(), common.json, row); });
    const client::AccountView& view = account.view;
    Totals& sum = ledgers[view.ledger];
    sum = {sum.available + view.available, sum.held + view.held, sum.accounts + 1, view.scale,
           view.position};
    return true;
  };
  auto listed = (*book)->expect_one_book("casbook account list");
  if (listed)
    listed = (*book)->read_pages(
        service::ListAccounts{arguments.filter, arguments.at}, [&](const auto& page) {
          if (!table) table.emplace(account_columns(arguments), common.json, arguments.as_csv);
          return std::ranges::all_of(page.items, add);
        });
  if (!listed) return refuse(common, listed.error());
  for (const auto& [ledger, sum] : ledgers)
    table->add({{"ledger", ledger},
                {"accounts", sum.accounts},
                {"available", format_sum(sum.available, sum.scale)},
                {"held", format_sum(sum.held, sum.scale)},
                {"position", std::to_string(sum.position.value)}});
  table->finish();
  return ExitCode::done;
}

}  // namespace

void add_account_list(Menu& menu, CLI::App& account_group) {
  auto arguments = std::make_shared<AccountListArguments>();
  CLI::App& command =
      add_with_book(menu, account_group, kListAccountsText, arguments, list_accounts);
  CLI::Option* const at = add_moment(command, arguments->at);
  add_period(command, arguments->period, PeriodText::explained);
  at->excludes("--from")->excludes("--to");
  command.add_option("--ledger", arguments->filter.ledger, "List only accounts in this ledger")
      ->type_name("LEDGER");
  add_whole_number(command, "--code", arguments->filter.code, "List only accounts with this code");
  command
      .add_option("--prefix", arguments->filter.prefix,
                  "List only accounts whose ID starts with this text")
      ->type_name("TEXT");
  command.add_flag("--sum", arguments->as_sums,
                   "Print the number of accounts and their totals for each ledger");
  add_csv(command, arguments->as_csv);
  add_level_options(command, arguments->level);
}

}  // namespace casbook::cli
