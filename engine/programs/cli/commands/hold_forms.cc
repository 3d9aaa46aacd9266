// The requests that place, capture, change and void a hold, from the options of their commands.
#include "base/error.h"
#include "cli/commands/paying.h"
#include "cli/names.h"

namespace casbook::cli {

namespace {

// Returns the hold's account, and what a capture without an amount takes. For a retry, that is what
// the first attempt has found. The book may have dropped the hold by then.
Result<Posting> find_held(Draft& draft, bool takes_all = false) {
  BookClient& book = draft.book;
  const auto hold = book.hold(draft.request.related);
  const auto earlier = book.lookup(draft.request.payment.id());
  if (earlier.is_unknown()) return earlier.error();
  const bool is_retry = earlier.is_found();
  const auto first =
      is_retry ? book.find_in_window(draft.request.payment.id()) : Code::payment_missing;
  draft.is_amount_guessed = takes_all && is_retry && !(first && first->payment.record_held);
  if (first && first->payment.related == draft.request.related) {
    const PaymentInfo& made = first->payment;
    if (made.executed && made.kind == PaymentKind::capture && made.hold.account != Account{})
      return Posting{made.hold.account, Side::debit, -made.hold.held_change};
    if (made.kind != PaymentKind::refund) return made.postings[0];
  }
  if (hold)
    return Posting{hold->account, Side::debit, hold->held() > 0 ? hold->held() : hold->amount};
  if (!is_retry) return hold.error();
  const auto placed = book.find_at(draft.request.related, {});
  if (api::Lookup(placed).is_unknown()) return placed.error();
  if (!placed || !placed->payment.record_held) return hold.error();
  return placed->payment.postings[0];
}

// Puts the debit of the held account, which is the sum of the credits, before those.
Result<void> post_credits(Draft& draft, const Names::Known& payer, const std::string& amount) {
  Draft credits{draft.arguments, draft.book, draft.request, {}, payer.ledger};
  if (auto posted = credits.post_all(amount); !posted) return posted;
  if (credits.accounts.size() >= kPaymentPostingsMax)
    return base::bad_argument("--credit: expected at most 7 accounts");
  const auto postings =
      std::span(credits.request.payment.postings()).first(credits.accounts.size());
  Sum total = 0;
  for (const Posting& posting : postings) total += posting.amount;
  if (auto posted = draft.post(Side::debit, payer.id, format_sum(total, payer.scale)); !posted)
    return posted;
  for (const Posting& posting : postings) draft.request.payment.add(posting);
  for (AbsentAccount account : credits.request.absent) {
    ++account.posting;  // the debit comes first
    draft.request.absent.push_back(account);
  }
  draft.accounts.insert(draft.accounts.end(), credits.accounts.begin(), credits.accounts.end());
  return {};
}

Result<void> complete_capture(Draft& draft) {
  const PayArguments& arguments = draft.arguments;
  draft.request.keeps_hold = arguments.is_partial;
  if (!arguments.debits.empty()) return draft.post_all(arguments.amount);
  const bool takes_all =
      arguments.amount.empty() && arguments.credits[0].find('=') == std::string::npos;
  if (takes_all && arguments.is_partial)
    return base::bad_argument("--partial: expected --amount too");
  if (takes_all && draft.follows_step_of_its_hold)
    return base::bad_argument("--amount is required after another step of the same hold");
  const auto held = find_held(draft, takes_all);
  if (auto answered = draft.book.check_answered(); !answered) return answered;
  if (!held) return held.error();
  const Names::Known payer = draft.book.names().of(held->account);
  return post_credits(draft, payer,
                      takes_all ? format_amount(held->amount, payer.scale) : arguments.amount);
}

Result<std::string> find_ledger_of_hold(Draft& draft) {
  const auto held = find_held(draft);
  if (auto answered = draft.book.check_answered(); !answered) return answered.error();
  const std::string& named = draft.arguments.ledger;
  if (!held) return named.empty() ? Result<std::string>(held.error()) : named;
  const std::string ledger = draft.book.names().of(held->account).ledger;
  if (named.empty() || named == ledger) return ledger;
  return base::error_of(Code::ledger_mismatch,
                        "--ledger is " + named + ", but the hold is in " + ledger);
}

Result<void> complete_change(Draft& draft) {
  const PayArguments& arguments = draft.arguments;
  if (arguments.amount.empty())
    return arguments.ttl.empty() ? base::bad_argument("expected --amount, --ttl or both")
                                 : Result<void>();
  const auto name = find_ledger_of_hold(draft);
  const auto ledger = name ? draft.book.find_ledger(*name) : name.error();
  const auto amount = ledger ? parse_amount(arguments.amount, ledger->scale) : ledger.error();
  if (!amount) return amount.error();
  draft.request.amount = *amount;
  draft.request.amount_ledger = ledger->name;
  return {};
}

Result<void> complete_placing(Draft& draft) {
  return draft.post(Side::debit, draft.arguments.debits.at(0), draft.arguments.amount);
}

Result<void> complete_void(Draft&) { return {}; }

void add_hold_argument(CLI::App& command, PayArguments& arguments) {
  add_payment_id(command, "HOLD", arguments.related, "ID of the hold")->required();
}

void add_place_options(CLI::App& command, PayArguments& arguments) {
  arguments.debits.resize(1);
  add_id(command, "--debit", arguments.debits[0], "Account on which to place the hold")->required();
  add_amount(command, "--amount", arguments.amount,
             "Amount to hold, which is the most that can be captured")
      ->required();
  command.add_option("--ledger", arguments.ledger, "Fail unless the account is in this ledger")
      ->type_name("LEDGER");
  command
      .add_option("--ttl", arguments.ttl, "Time until the hold expires, such as 30m, 7d or forever")
      ->type_name("TIME")
      ->required();
  add_payment_options(command, arguments);
}

void add_capture_options(CLI::App& command, PayArguments& arguments) {
  add_hold_argument(command, arguments);
  add_side(command, "--credit", arguments.credits, "Account that receives the money")->required();
  add_side(command, "--debit", arguments.debits,
           "Account to take money from (default: the hold's account)");
  add_amount(command, "--amount", arguments.amount,
             "Amount to capture (default: all that is held)");
  command.add_flag("--partial", arguments.is_partial, "Keep the rest held, for further captures");
  add_payment_options(command, arguments);
}

void add_change_options(CLI::App& command, PayArguments& arguments) {
  add_hold_argument(command, arguments);
  add_amount(command, "--amount", arguments.amount,
             "New amount, including what was captured already");
  command.add_option("--ledger", arguments.ledger, "Fail unless the hold is in this ledger")
      ->type_name("LEDGER");
  command
      .add_option("--ttl", arguments.ttl, "New time from now until the hold expires, or forever")
      ->type_name("TIME");
  add_payment_options(command, arguments);
}

void add_void_options(CLI::App& command, PayArguments& arguments) {
  add_hold_argument(command, arguments);
  add_payment_options(command, arguments);
  CLI::Option* id = command.get_option("--id")->required(false);
  id->description("Payment ID for the void, which then fails if the hold has ended");
  for (const char* name : {"--code", "--time", "--user-data", "--reference", "--lease"})
    command.get_option(name)->needs(id);
}

}  // namespace

const RequestForm kPlaceForm{"hold place", PaymentKind::hold, add_place_options, complete_placing};
const RequestForm kCaptureForm{"hold capture", PaymentKind::capture, add_capture_options,
                               complete_capture};
const RequestForm kChangeForm{"hold change", PaymentKind::hold_change, add_change_options,
                              complete_change};
const RequestForm kVoidForm{"hold void", PaymentKind::hold_void, add_void_options, complete_void};

}  // namespace casbook::cli
