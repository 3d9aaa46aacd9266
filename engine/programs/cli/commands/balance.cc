// balance: what one account holds.
#include "cli/answers.h"
#include "cli/asked_past.h"
#include "cli/balance_json.h"

namespace casbook::cli {

namespace {

constexpr CommandText kBalanceText{
    "balance", "Show the balance of an account",
    "The printed position is the last commit that changed the account, or the\n"
    "position that --at selects.\n"
    "\n"
    "With --linearizable, a majority of the cluster first confirms the leader. The\n"
    "balance then includes every payment that any host has acknowledged, and a\n"
    "failover cannot undo it. A follower needs the key cluster.forward for this.\n"
    "Otherwise a host that has lost contact prints stale_ms, the age of its book.\n"
    "\n"
    "Examples:\n"
    "  casbook balance demo alice\n"
    "  casbook balance demo alice --at 2026-12-31 --json\n"
    "  casbook balance demo alice --at 281474976710700"};

struct BalanceArguments {
  std::string book, account;
  AskedMoment at;
  bool is_linearizable = false;
  std::chrono::milliseconds timeout = std::chrono::seconds(5);
};

Result<Balance> read_balance(const Book& book, Account account, Position at) {
  if (at.value == 0) return book.balance(account);
  auto balances = book.balances({&account, 1}, at);
  if (!balances) return balances.error();
  return balances->front();
}

Result<Balance> read_old_balance(const BalanceArguments& arguments, const Common& common,
                                 Account account) {
  const auto then = read_past_balances(arguments.book, common, {&account, 1}, arguments.at);
  if (!then) return then.error();
  if (then->accounts.empty()) return Balance{.position = then->position};  // opened later
  return Balance{then->accounts[0].available, then->accounts[0].held, then->position};
}

ExitCode show_balance(const BalanceArguments& arguments, const Common& common) {
  auto book = arguments.is_linearizable ? Book::attach(arguments.book, common.directory)
                                        : Book::observe(arguments.book, common.directory);
  if (!book) return refuse(common, book.error());
  Position at = arguments.at.position;
  if (arguments.is_linearizable) {
    auto confirmed = book->confirm_read(arguments.timeout);
    if (!confirmed) return refuse(common, confirmed.error());
    at = *confirmed;
  }
  auto account = book->find_account(account_id(arguments.account));
  if (!account) return refuse(common, account.error());
  auto balance = read_balance(*book, *account, at);
  const bool has_left_ring = !balance && balance.error().code == Code::overrun;
  if (arguments.at.before_ms || (has_left_ring && !arguments.at.is_now()))
    balance = read_old_balance(arguments, common, *account);
  if (!balance) return refuse(common, balance.error());
  Json object = balance_json(Names(*book).of(*account), *balance);
  const bool is_plain = !arguments.is_linearizable && arguments.at.is_now();
  if (const auto staleness = is_plain ? book->staleness() : std::nullopt)
    object["stale_ms"] = staleness->count();
  print_object(object, common.json);
  return ExitCode::done;
}

}  // namespace

const std::vector<Column> kBalanceColumns = {{"account"},
                                             {"ledger"},
                                             {"available", Align::right},
                                             {"held", Align::right},
                                             {"position", Align::right}};

Json balance_json(const Names::Known& account, const Balance& balance) {
  return {{"account", account.id},
          {"ledger", account.ledger},
          {"available", format_amount(balance.available, account.scale)},
          {"held", format_amount(balance.held, account.scale)},
          {"position", std::to_string(balance.position.value)}};
}

Json frozen_json(Frozen frozen) {
  if (frozen == Frozen::no) return {};
  return frozen == Frozen::both ? "both" : frozen == Frozen::debits ? "debits" : "credits";
}

void add_balance_command(Menu& menu) {
  auto arguments = std::make_shared<BalanceArguments>();
  CLI::App& command = menu.command(menu.root(), kBalanceText, [arguments](const Common& common) {
    return show_balance(*arguments, common);
  });
  add_book(command, arguments->book);
  add_id(command, "ACCOUNT", arguments->account, "ID of the account")->required();
  CLI::Option* at = add_moment(command, arguments->at);
  CLI::Option* linearizable = command
                                  .add_flag("--linearizable", arguments->is_linearizable,
                                            "Confirm the balance with a majority of the cluster")
                                  ->excludes(at);
  add_duration(command, "--timeout", arguments->timeout, "How long to wait for the majority")
      ->default_str("5s")
      ->needs(linearizable);
}

}  // namespace casbook::cli
