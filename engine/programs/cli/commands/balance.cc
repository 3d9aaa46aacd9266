// balance: what one account holds.
#include "cli/answers.h"
#include "cli/balance_json.h"
#include "cli/book_options.h"
#include "cli/open_book.h"

namespace casbook::cli {

namespace {

constexpr CommandText kBalanceText{
    "balance", "Show the balance of an account",
    "The printed position is the last commit that changed the account, or the\n"
    "position that --at selects.\n"
    "\n"
    "The balance is durable, and includes every payment that any host has\n"
    "acknowledged. With --memory, the command reads this host's copy as it is, and a\n"
    "host that has lost contact with its cluster prints stale_ms, the age of its book.\n"
    "\n"
    "Examples:\n"
    "  casbook balance demo alice\n"
    "  casbook balance demo alice --at 2026-12-31 --json\n"
    "  casbook balance demo alice --at 281474976710700"};

struct BalanceArguments {
  std::string book, account;
  service::RequestedMoment at;
  service::LevelOptions level;
};

ExitCode show_balance(const BalanceArguments& arguments, const Common& common) {
  const auto book = open_book(arguments.book, common, client::Access::read, arguments.level);
  if (!book) return refuse(common, book.error());
  const auto read = (*book)->ask(service::ReadBalance{arguments.account, arguments.at});
  if (!read) return refuse(common, read.error());
  Json object;
  add_balance(read->view, object);
  if (const Book* const local = (*book)->local(); local && arguments.level.is_memory && arguments.at.is_now())
    if (const auto staleness = local->staleness()) object["stale_ms"] = staleness->count();
  print_object(object, common.json);
  return ExitCode::done;
}

}  // namespace

const std::vector<Column> kBalanceColumns = {{"account"},
                                             {"ledger"},
                                             {"available", Align::right},
                                             {"held", Align::right},
                                             {"position", Align::right}};

Json frozen_json(Frozen frozen) {
  return frozen == Frozen::no ? Json() : Json(frozen_name(frozen));
}

void add_balance_command(Menu& menu) {
  auto arguments = std::make_shared<BalanceArguments>();
  CLI::App& command = menu.command(menu.root(), kBalanceText, [arguments](const Common& common) {
    return show_balance(*arguments, common);
  });
  add_book(command, arguments->book);
  add_id(command, "ACCOUNT", arguments->account, "ID of the account")->required();
  add_moment(command, arguments->at);
  add_level_options(command, arguments->level);
  command.add_flag("--linearizable")->excludes("--memory")->group("");
}

}  // namespace casbook::cli
