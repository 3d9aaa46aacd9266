// account list: all accounts at one position, or their sums.
#include <map>

#include "cli/answers.h"
#include "cli/asked_past.h"
#include "cli/balance_json.h"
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
    "Examples:\n"
    "  casbook account list demo\n"
    "  casbook account list demo --ledger CZK --prefix shop- --sum\n"
    "  casbook account list demo --at 2026-12-31 --csv"};

constexpr uint32_t kSnapshotTriesMax = 10;  // a ring that turns over meanwhile overruns a snapshot

struct AccountListArguments {
  std::string book, ledger, prefix;
  std::optional<uint64_t> code;
  AskedMoment at;
  bool as_sums = false, as_csv = false;

  bool takes(const AccountInfo& info) const {
    return (ledger.empty() || info.ledger == ledger) && (!code || info.code == *code) &&
           info.id.value.text().starts_with(prefix);
  }
};

Result<BookSnapshot> take_snapshot(const Book& book, const AccountListArguments& arguments,
                                   const Common& common) {
  if (arguments.at.position.value != 0)
    if (auto then = book.snapshot(arguments.at.position);
        then || then.error().code != Code::overrun)
      return then;
  auto now = book.snapshot();
  for (uint32_t i = 1; i < kSnapshotTriesMax && !now; ++i) now = book.snapshot();
  if (!now || arguments.at.is_now()) return now;
  std::vector<Account> accounts;
  for (const AccountBalance& line : now->accounts)
    if (const auto info = book.account_info(line.account); !info || arguments.takes(*info))
      accounts.push_back(line.account);
  return read_past_balances(arguments.book, common, accounts, arguments.at);
}

void add_state(const AccountInfo& info, Json& object) {
  object["code"] = info.code;
  object["closed"] = info.closed;
  object["frozen"] = frozen_json(info.frozen);
  object["state"] = info.closed                   ? "closed"
                    : info.frozen == Frozen::no   ? "open"
                    : info.frozen == Frozen::both ? "frozen"
                                                  : "frozen:" + plain_text(object["frozen"]);
}

std::vector<Column> account_columns(const AccountListArguments& arguments) {
  std::vector<Column> columns = kBalanceColumns;
  if (arguments.as_sums)
    columns[0] = {"ledger"}, columns[1] = {"accounts", Align::right};
  else if (arguments.at.is_now())
    columns.insert(columns.end(), {{"code", Align::right, "0"}, {"state", Align::left, "open"}});
  return columns;
}

ExitCode list_accounts(const AccountListArguments& arguments, const Common& common) {
  auto book = Book::observe(arguments.book, common.directory);
  if (!book) return refuse(common, book.error());
  if (!arguments.ledger.empty())
    if (const auto ledger = book->find_ledger(arguments.ledger); !ledger)
      return refuse(common, ledger.error());
  const auto taken = take_snapshot(*book, arguments, common);
  if (!taken) return refuse(common, taken.error());
  struct Totals {
    Sum available = 0, held = 0;
    uint64_t accounts = 0;
    uint32_t scale = 0;
  };
  std::map<std::string, Totals> ledgers;
  Table table(account_columns(arguments), common.json, arguments.as_csv);
  for (const AccountBalance& line : taken->accounts) {
    const auto info = book->account_info(line.account);
    if (!info) return refuse(common, info.error());
    if (!arguments.takes(*info)) continue;
    if (arguments.as_sums) {
      Totals& sum = ledgers[info->ledger];
      sum = {sum.available + line.available, sum.held + line.held, sum.accounts + 1, info->scale};
      continue;
    }
    Json object = balance_json({info->id.value.text(), info->ledger, info->scale},
                               {line.available, line.held, taken->position});
    const bool is_marked = info->closed || info->frozen != Frozen::no || info->code != 0;
    if (arguments.at.is_now() && (is_marked || !common.json)) add_state(*info, object);
    // What a slot has left behind is empty, and no balance.
    if (const auto now = book->balance(line.account);
        arguments.at.is_now() && !now && now.error().code == Code::slot_moved)
      object["state"] = "moved";
    if (!table.add(object)) break;
  }
  for (const auto& [ledger, sum] : ledgers)
    table.add({{"ledger", ledger},
               {"accounts", sum.accounts},
               {"available", format_sum(sum.available, sum.scale)},
               {"held", format_sum(sum.held, sum.scale)},
               {"position", std::to_string(taken->position.value)}});
  table.finish();
  return ExitCode::done;
}

}  // namespace

void add_account_list(Menu& menu, CLI::App& account_group) {
  auto arguments = std::make_shared<AccountListArguments>();
  CLI::App& command =
      add_with_book(menu, account_group, kListAccountsText, arguments, list_accounts);
  add_moment(command, arguments->at);
  command.add_option("--ledger", arguments->ledger, "List only accounts in this ledger")
      ->type_name("LEDGER");
  add_whole_number(command, "--code", arguments->code, "List only accounts with this code");
  command
      .add_option("--prefix", arguments->prefix,
                  "List only accounts whose ID starts with this text")
      ->type_name("TEXT");
  command.add_flag("--sum", arguments->as_sums,
                   "Print the number of accounts and their totals for each ledger");
  add_csv(command, arguments->as_csv);
}

}  // namespace casbook::cli
