// The options, postings and output that the commands that move money share.
#pragma once

#include "cli/answers.h"
#include "cli/job_guards.h"
#include "cli/open_book.h"
#include "service/requests/request_fields.h"

#include <map>

namespace casbook::cli {

struct PayArguments {
  std::string book, id, related, amount, ledger, payer;
  std::vector<std::string> debits, credits, leases;
  std::vector<uint64_t> tokens;
  std::map<const service::RequestField*, std::string> fields;  // those that are given
  service::LevelOptions level;
  bool is_unguarded = false;
};

// Adds --lease and --token.
void add_guard_options(CLI::App& command, PayArguments& arguments);
// Errors: bad_argument.
Result<std::vector<service::NamedGuard>> read_guards(const PayArguments& arguments);
// Adds the guard options, --id, and the options that request_fields() has for the kind.
void add_payment_options(CLI::App& command, PayArguments& arguments, PaymentKind kind);
void add_payer_option(CLI::App& command, std::string& payer);
// Tells the book whose ID that is, unless `payer` is empty.
void name_payer(client::CommandBook& book, const std::string& id, const std::string& payer);
// Adds --debit or --credit, which may be repeated.
CLI::Option* add_side(CLI::App& command, const char* name, std::vector<std::string>& postings,
                      const char* purpose);

// Returns whether the book has ledgers, all with the same number of decimals.
bool has_one_scale(client::CommandBook& book);

// A request that is being built from the command line.
// NOLINTNEXTLINE(bugprone-exception-escape): moving a small_vector does not allocate
struct Draft {
  const PayArguments& arguments;
  client::CommandBook& book;
  service::NamedRequest request;
  // The ledger of all postings, from --ledger or the accounts of --amount. It may be empty.
  std::string ledger = arguments.ledger;
  bool follows_step_of_its_hold = false;  // in a linked list
  // The request retries a capture whose record is unavailable, so a conflict proves nothing.
  bool is_amount_guessed = false;

  // Adds a posting in `ledger`, or in the account's own.
  Result<void> post(Side side, const std::string& account, const std::string& amount);
  // Adds the postings of --debit and --credit: ACCOUNT=AMOUNT, or one ACCOUNT each with `amount`.
  Result<void> post_all(const std::string& amount);
  // Takes --amount for a request without postings.
  Result<void> take_amount(const Result<std::string>& in_ledger);
};

// A kind of request, as a command of its own and as a step of `payment link`.
struct RequestForm {
  const char* command;  // its words after "casbook"
  PaymentKind kind;
  // Adds all options except the book and the level.
  void (*add_options)(CLI::App&, PayArguments&);
  // Adds the postings or the amount.
  Result<void> (*complete)(Draft&);
};
extern const RequestForm kPayForm, kRefundForm;
extern const RequestForm kPlaceForm, kCaptureForm, kChangeForm, kVoidForm;

// Reports the error of a request that was sent, with the level of a refusal.
ExitCode refuse_at_level(const Common& common, client::CommandBook& book, const Error& error,
                         Json subject = Json::object());
// Explains the refusal of a draft, and reports it like refuse_at_level().
ExitCode refuse_draft(const Common& common, const Draft& draft, const Error& error);

// `earlier` are the drafts before it in a linked list.
Result<Draft> make_draft(const RequestForm& form, const PayArguments& arguments,
                         client::CommandBook& book, std::span<const Draft> earlier = {});
Json describe_receipt(const Draft& draft, const client::Paid& receipt, const std::string& level);

// Adds the guards of the job that this process is part of.
Result<void> guard_by_job(Draft& draft, bool is_unguarded);
// Makes the request, sends it, and prints the answer.
ExitCode run_payment(const RequestForm& form, const PayArguments& arguments, const Common& common);
// Adds a command that calls run_payment().
void add_payment_command(Menu& menu, CLI::App& parent, const CommandText& text,
                         const RequestForm& form);
void add_link_command(Menu& menu, CLI::App& payment_group);

}  // namespace casbook::cli
