// account open, show, set, freeze, unfreeze, close, reopen.
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/balance_json.h"
#include "cli/open_book.h"
#include "service/limits_text.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

constexpr CommandText kOpenText{
    "open", "Open one or more accounts",
    "An account ID is a number (1 to 38 digits without a leading zero), a UUID, or\n"
    "any other text of up to 64 bytes. An account cannot be overdrawn, unless you\n"
    "lower --min-available. Give none to an account through which money enters the book.\n"
    "\n"
    "Opening an account again with the same properties changes nothing. If one of the\n"
    "accounts already exists with other properties, the command fails and opens no\n"
    "account.\n"
    "\n"
    "Examples:\n"
    "  casbook account open demo bank --ledger CZK --min-available none\n"
    "  casbook account open demo alice fees --ledger CZK\n"
    "  casbook account open demo bob --ledger CZK --min-available -500.00 --max-available 10000"};

constexpr CommandText kShowText{"show", "Show the balance, limits and state of an account",
                                "Example:\n"
                                "  casbook account show demo alice"};

constexpr CommandText kSetText{
    "set", "Change the limits or the code of an account",
    "Properties that you do not specify keep their values. The ID and the ledger of\n"
    "an account cannot be changed.\n"
    "\n"
    "Examples:\n"
    "  casbook account set demo alice --min-available -500 --code 7\n"
    "  casbook account set demo alice --max-available none"};

constexpr CommandText kFreezeText{
    "freeze", "Block debits from an account, credits to it, or both",
    "Without --debits or --credits, both directions are blocked. Open holds on the\n"
    "account can still be captured and voided.\n"
    "\n"
    "Example:\n"
    "  casbook account freeze demo alice --debits"};

constexpr CommandText kUnfreezeText{
    "unfreeze", "Allow debits, credits or both on a frozen account again",
    "Without --debits or --credits, both directions are allowed again. A payment that\n"
    "was refused while the account was frozen stays refused under its ID. Send it\n"
    "again with a new payment ID.\n"
    "\n"
    "Example:\n"
    "  casbook account unfreeze demo alice"};

constexpr CommandText kCloseText{
    "close", "Close an empty account",
    "A closed account can no longer be debited or credited. Closing it again changes\n"
    "nothing. To empty an account and close it in one step, use casbook pay with\n"
    "--balancing and --close.\n"
    "\n"
    "Example:\n"
    "  casbook account close demo alice"};

constexpr CommandText kReopenText{
    "reopen", "Open a closed account again",
    "The account has the limits, code and freezing that it had when it was closed.\n"
    "Reopening an open account changes nothing. A payment that was refused while the\n"
    "account was closed stays refused under its ID.\n"
    "\n"
    "Example:\n"
    "  casbook account reopen demo alice"};

struct OpenArguments {
  std::string book, account, ledger;
  std::vector<std::string> more_accounts;
  service::LimitsText limits;
  uint64_t code = 0;
  service::LevelOptions level;
};

// Opens the accounts with one wait, lists those that are open, and reports the first failure.
ExitCode open_and_list(client::CommandBook& book, std::span<const std::string> ids, size_t existing_count,
                       const AccountOptions& options, const Common& common) {
  std::vector<AccountId> parsed;
  for (const std::string& id : ids) parsed.push_back(account_id(id));
  const auto has_failed = [](const Result<void>& result) { return !result; };
  auto results = book.open_accounts(std::span(parsed).first(existing_count), options);
  if (std::ranges::none_of(results, has_failed))
    std::ranges::move(book.open_accounts(std::span(parsed).subspan(existing_count), options),
                      std::back_inserter(results));
  bool has_opened = false;
  for (size_t i = 0; i < results.size(); ++i) {
    if (!results[i]) continue;
    print_object({{"account", ids[i]}, {"ledger", options.ledger}, {"level", book.reached_level()}}, common.json);
    has_opened |= i >= existing_count;
  }
  const auto failure = std::ranges::find_if(results, has_failed);
  if (failure == results.end()) return ExitCode::done;
  const std::string& id = ids[static_cast<size_t>(failure - results.begin())];
  if (ids.size() == 1) return refuse_about(common, failure->error(), "account", id);
  if (failure->error().code != Code::outcome_unknown)
    print_error(has_opened ? "only the accounts listed in the output were opened"
                           : "no account was opened");
  return refuse(common, failure->error(), {{"account", id}});
}

ExitCode open_account(const OpenArguments& arguments, const Common& common) {
  std::vector<std::string> ids = arguments.more_accounts;
  if (!ids.empty() && common.bracketed_words > (is_bracketed(arguments.account) ? 1 : 0))
    return refuse_usage(common,
                        "MORE_ACCOUNTS: an ID in square brackets must be the first account. Open "
                        "each such account with its own command");
  ids.insert(ids.begin(), arguments.account);
  const auto opened = open_book(arguments.book, common, client::Access::write, arguments.level);
  if (!opened) return refuse(common, opened.error());
  client::CommandBook& book = **opened;
  auto ledger = book.find_ledger(arguments.ledger);
  if (!ledger) return refuse(common, ledger.error());
  auto limits = service::parse_limits(arguments.limits, ledger->scale);
  if (!limits) return refuse(common, limits.error());
  if (arguments.code > UINT32_MAX)
    return refuse_usage(common, "--code: expected a number less than 2^32");
  const AccountOptions options{
      .ledger = arguments.ledger, .limits = *limits, .code = static_cast<uint32_t>(arguments.code)};
  // Those that exist come first, so that a conflict with one of them changes nothing.
  const auto first_new = std::stable_partition(ids.begin(), ids.end(), [&](const std::string& id) {
    return static_cast<bool>(book.find_account(account_id(id)));
  });
  if (auto answered = book.check_answered(); !answered) return refuse(common, answered.error());
  return open_and_list(book, ids, static_cast<size_t>(first_new - ids.begin()), options, common);
}

struct AccountArguments {
  std::string book, account;
  service::LevelOptions level;
};

Json limit_json(std::optional<Amount> limit, uint32_t scale) {
  return limit ? Json(format_amount(*limit, scale)) : Json();
}

Json describe(const client::AccountView& info) {
  Json object;
  add_balance(info, object);
  object["min_available"] = limit_json(info.limits.min_available, info.scale);
  object["max_available"] = limit_json(info.limits.max_available, info.scale);
  object["code"] = info.code;
  object["opened"] = format_time(info.opened_ms);
  object["closed"] = info.closed;
  object["frozen"] = frozen_json(info.frozen);
  return object;
}

ExitCode print_account(client::CommandBook& book, const AccountArguments& arguments, const Common& common,
                       const Json& more = Json::object()) {
  const auto account = book.read_account(account_id(arguments.account));
  if (!account) return refuse(common, account.error());
  Json object = describe(*account);
  object.update(more);
  print_object(object, common.json);
  return ExitCode::done;
}

ExitCode show_account(const AccountArguments& arguments, const Common& common) {
  const auto book = open_book(arguments.book, common, client::Access::read, arguments.level);
  return book ? print_account(**book, arguments, common) : refuse(common, book.error());
}

struct ChangeArguments : AccountArguments {
  service::LimitsText limits;
  std::optional<uint64_t> code;
  bool debits = false, credits = false;

  // Returns the bits of Frozen that are meant.
  int sides() const { return debits == credits ? 3 : debits ? 1 : 2; }
};

ExitCode change_account(const AccountArguments& arguments, const Common& common,
                        const std::function<Result<AccountChange>(const client::AccountView&)>& plan) {
  const auto opened = open_book(arguments.book, common, client::Access::write, arguments.level);
  if (!opened) return refuse(common, opened.error());
  client::CommandBook& book = **opened;
  const auto account = book.read_account(account_id(arguments.account));
  if (!account) return refuse(common, account.error());
  const auto change = plan(*account);
  if (!change) return refuse(common, change.error());
  client::ChangeAccount request{arguments.account, {}, change->code, change->frozen};
  if (change->limits) request.bounds = client::bounds_of(*change->limits);
  // By name the request cannot be late, and the last of two changes wins.
  if (auto changed = book.change(request, book.local() ? nullptr : &*account); !changed)
    return refuse_about(common, changed.error(), "account", arguments.account);
  return print_account(book, arguments, common, {{"level", book.reached_level()}});
}

ExitCode set_account(const ChangeArguments& arguments, const Common& common) {
  const std::string &min = arguments.limits.min_available, &max = arguments.limits.max_available;
  if (arguments.code > UINT32_MAX)
    return refuse_usage(common, "--code: expected a number less than 2^32");
  if (!arguments.code && min.empty() && max.empty())
    return refuse_usage(common, "expected --min-available, --max-available or --code");
  return change_account(arguments, common, [&](const client::AccountView& info) -> Result<AccountChange> {
    auto limits = service::parse_limits(arguments.limits, info.scale, info.limits);
    if (!limits) return limits.error();
    AccountChange change{.code = arguments.code};
    if (!min.empty() || !max.empty()) change.limits = *limits;
    return change;
  });
}

ExitCode freeze_account(const ChangeArguments& arguments, const Common& common) {
  return change_account(arguments, common, [&](const client::AccountView& info) {
    return AccountChange{
        .frozen = static_cast<Frozen>(static_cast<int>(info.frozen) | arguments.sides())};
  });
}

ExitCode unfreeze_account(const ChangeArguments& arguments, const Common& common) {
  return change_account(arguments, common, [&](const client::AccountView& info) {
    return AccountChange{
        .frozen = static_cast<Frozen>(static_cast<int>(info.frozen) & ~arguments.sides())};
  });
}

// `result` is the field of the output that names the account.
ExitCode close_or_reopen(const AccountArguments& arguments, const Common& common,
                         const client::AnyRequest& request, const char* result) {
  const auto opened = open_book(arguments.book, common, client::Access::write, arguments.level);
  if (!opened) return refuse(common, opened.error());
  client::CommandBook& book = **opened;
  const auto changed = book.change(request, nullptr);
  if (!changed && changed.error().code == Code::account_missing)
    return refuse(common, changed.error());
  if (!changed) return refuse_about(common, changed.error(), "account", arguments.account);
  print_object({{result, arguments.account}, {"level", book.reached_level()}}, common.json);
  return ExitCode::done;
}

ExitCode close_account(const AccountArguments& arguments, const Common& common) {
  return close_or_reopen(arguments, common, client::CloseAccount{arguments.account}, "closed");
}

ExitCode reopen_account(const AccountArguments& arguments, const Common& common) {
  return close_or_reopen(arguments, common, client::ReopenAccount{arguments.account}, "reopened");
}

void add_open(Menu& menu, CLI::App& group) {
  auto arguments = std::make_shared<OpenArguments>();
  CLI::App& command = menu.command(group, kOpenText, [arguments](const Common& common) {
    return open_account(*arguments, common);
  });
  add_book(command, arguments->book);
  add_id(command, "ACCOUNT", arguments->account, "ID of the account")->required();
  add_ids(command, "MORE_ACCOUNTS", arguments->more_accounts,
          "IDs of more accounts to open with the same properties");
  command
      .add_option("--ledger", arguments->ledger,
                  "Ledger of the account, which must already be open")
      ->required()
      ->type_name("LEDGER");
  add_limit(command, "--min-available", arguments->limits.min_available,
            "Lowest available balance, may be negative (default: 0)");
  add_limit(command, "--max-available", arguments->limits.max_available,
            "Highest available balance (default: none)");
  add_whole_number(command, "--code", arguments->code,
                   "Your own category number, stored for reconciliation");
  add_level_options(command, arguments->level);
}

template <class Run>
void add_on_account(Menu& menu, CLI::App& group, const CommandText& text, Run run) {
  auto arguments = std::make_shared<AccountArguments>();
  CLI::App& command = add_with_book(menu, group, text, arguments, run);
  add_id(command, "ACCOUNT", arguments->account, "ID of the account")->required();
  add_level_options(command, arguments->level);
}

void add_changes(Menu& menu, CLI::App& group) {
  auto arguments = std::make_shared<ChangeArguments>();
  const auto add = [&](const CommandText& text, auto run) {
    CLI::App& command = add_with_book(menu, group, text, arguments, run);
    add_id(command, "ACCOUNT", arguments->account, "ID of the account")->required();
    add_level_options(command, arguments->level);
    return &command;
  };
  CLI::App& set = *add(kSetText, set_account);
  add_limit(set, "--min-available", arguments->limits.min_available, "Lowest available balance");
  add_limit(set, "--max-available", arguments->limits.max_available, "Highest available balance");
  add_whole_number(set, "--code", arguments->code,
                   "Your own category number, stored for reconciliation");
  for (CLI::App* command :
       {add(kFreezeText, freeze_account), add(kUnfreezeText, unfreeze_account)}) {
    command->add_flag("--debits", arguments->debits, "Apply to payments from the account");
    command->add_flag("--credits", arguments->credits, "Apply to payments to the account");
  }
}

}  // namespace

void add_account_commands(Menu& menu) {
  CLI::App& group = menu.group("account", "Open, import, list, change, freeze and close accounts");
  add_open(menu, group);
  add_account_import(menu, group);
  add_on_account(menu, group, kShowText, show_account);
  add_account_list(menu, group);
  add_changes(menu, group);
  add_on_account(menu, group, kCloseText, close_account);
  add_on_account(menu, group, kReopenText, reopen_account);
}

}  // namespace casbook::cli
