// What the commands that move money have in common: their options, their postings, their answer.
#pragma once

#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/order.h"
#include "cli/remote/open_book.h"

namespace casbook::cli {

struct PayArguments {
  std::string book, id, related, amount, ledger, code, time, reference, ttl, lease;
  std::vector<std::string> debits, credits;
  Position token;
  Position related_at;
  LevelOptions level;
};

// --durable, --quorum, --memory, --timeout.
void add_level_options(CLI::App& command, PayArguments& arguments);
// Those, --lease and --token.
void add_guard_options(CLI::App& command, PayArguments& arguments);
// Those, --id, --code, --time and --reference.
void add_payment_options(CLI::App& command, PayArguments& arguments);
// --debit or --credit, once or several times.
CLI::Option* add_side(CLI::App& command, const char* name, std::vector<std::string>& postings,
                      const char* purpose);

// Returns the ledger of the first of these accounts that the book has, or the first one's error.
Result<std::string> find_ledger_of(BookClient& book, std::span<const std::string> accounts);

// A request in the making.
struct Draft {
  const PayArguments& arguments;
  BookClient& book;
  Request request;
  std::vector<std::string> accounts{};  // of the postings, as they were typed
  // Of all postings: --ledger, or the one that the accounts of --amount determine. May be empty.
  std::string ledger = arguments.ledger;

  // Adds a posting in `ledger`, or in the account's own.
  Result<void> post(Side side, const std::string& account, const std::string& amount);
  // Adds those of --debit and --credit: each ACCOUNT=AMOUNT, or one ACCOUNT each with --amount.
  Result<void> post_all();
};

// Puts a name, such as `hold "auth-1"`, before the error's detail, unless the detail has that ID.
Error name_in_detail(Error error, const std::string& kind, const std::string& id);

// Reports a refusal when what it depends on has reached its level, and names that level.
ExitCode refuse_at_level(const Common& common, BookClient& book, const Error& error,
                         Json subject = Json::object());

// Has `complete` add the postings, sends the request, and prints the answer.
ExitCode run_payment(const PayArguments& arguments, const Common& common, PaymentKind kind,
                     const std::function<Result<void>(Draft&)>& complete);

}  // namespace casbook::cli
