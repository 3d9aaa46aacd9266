// pay and refund.
#include <algorithm>

#include "base/error.h"
#include "base/quote.h"
#include "cli/commands/paying.h"
#include "cli/payment_json.h"

namespace casbook::cli {

namespace {

constexpr CommandText kPayText{
    "pay", "Transfer money between accounts",
    "The payment ID is the idempotency key. A retry with the same ID and the same\n"
    "content returns the first result, and moves no money. The book remembers an ID\n"
    "for its window, which is 24 hours by default. A later retry pays again, unless\n"
    "the ID is a ULID or a hyphenated UUIDv7. A refusal for insufficient funds is\n"
    "also remembered, so use a new ID after you have funded the account.\n"
    "\n"
    "If a daemon serves the book, the command waits until the result is durable. If\n"
    "it cannot confirm that, it prints a warning and the level reached, but the exit\n"
    "status does not change. Pass --durable to make it fail instead. Exit status 4\n"
    "means that the outcome is unknown: retry with the same payment ID. In a cluster,\n"
    "--durable waits for the disks of a majority, and --quorum for their memory.\n"
    "\n"
    "To pay between more than two accounts, omit --amount and give 2 to 8 postings as\n"
    "ACCOUNT=AMOUNT. Debits and credits must be equal in each ledger.\n"
    "\n"
    "A balancing payment moves as much as is available, which may be nothing, and\n"
    "prints that amount. --amount is then its maximum, and may be omitted.\n"
    "\n"
    "Examples:\n"
    "  casbook pay demo --id 4710 --debit bank --credit alice --amount 1 --durable\n"
    "  casbook pay demo --id 4711 --debit alice=100 --credit shop=97 --credit fees=3 \\\n"
    "      --reference 'Invoice 2026-17'\n"
    "  casbook pay demo --id 4713 --debit shop --credit bank --balancing --amount 50\n"
    "  casbook pay demo --id 4712 --debit alice --credit bob --amount 3 \\\n"
    "      --lease settlement --token 281474976710700 --json"};

constexpr CommandText kRefundText{
    "refund", "Refund a payment in full or in part",
    "A refund has its own payment ID. Without an amount, it returns everything that\n"
    "has not been refunded yet. For each account, the refunds of a payment cannot add\n"
    "up to more than the payment moved. If the payment is no longer in memory, the\n"
    "command looks it up in the journal and its archive.\n"
    "\n"
    "Examples:\n"
    "  casbook refund demo 4710 --id r1 --amount 0.40\n"
    "  casbook refund demo 4710 --id r2\n"
    "  casbook refund demo 4711 --id r3 --debit shop=9.70 --debit fees=0.30 --credit alice=10"};

Result<lookup::FoundPayment> find_refunded(Draft& draft) {
  return draft.book.find_at(draft.request.related, draft.request.related_at);
}

// A retry has to reach the book also when the records of refund and original are gone.
Result<uint32_t> find_refund_scale(Draft& draft) {
  const std::vector<LedgerInfo> ledgers = draft.book.ledgers();
  if (!ledgers.empty() &&
      std::ranges::count(ledgers, ledgers[0].scale, &LedgerInfo::scale) == std::ssize(ledgers))
    return ledgers[0].scale;
  const PaymentId& own = draft.request.payment.id();
  const auto earlier = draft.book.lookup(own);
  if (earlier.is_unknown()) return earlier.error();
  const bool is_retry = earlier.is_found();
  const auto found = is_retry ? draft.book.find_in_window(own) : find_refunded(draft);
  if (!found && found.error().code == Code::no_permission && !draft.arguments.ledger.empty())
    if (const auto ledger = draft.book.find_ledger(draft.arguments.ledger)) return ledger->scale;
  if (!found) return found.error();
  if (found->payment.record_held)
    return draft.book.names().of(found->payment.postings[0].account).scale;
  if (!is_retry) return base::error_of(Code::overrun, found->why_no_record);
  if (const auto ledger = draft.book.find_ledger(draft.arguments.ledger)) return ledger->scale;
  return base::bad_argument(
      "--ledger: expected the ledger of the amount. It is needed for this retry, because the "
      "record of the first attempt is no longer available");
}

// A retry needs no original, and a user may refund a payment that it may not read.
Result<void> check_refund_ledger(Draft& draft) {
  const api::Lookup found(find_refunded(draft));
  if (found.has_failed() && found.error().code != Code::no_permission &&
      !draft.book.lookup(draft.request.payment.id()).is_found())
    return found.error();
  if (!found.is_found() || !found->payment.record_held) return {};
  const PayArguments& arguments = draft.arguments;
  const std::string paid_in = draft.book.names().of(found->payment.postings[0].account).ledger;
  if (paid_in == arguments.ledger) return {};
  return base::error_of(Code::ledger_mismatch,
                        "--ledger is " + arguments.ledger + ", but payment " +
                            base::quoted(arguments.related) + " was in " + paid_in);
}

Result<void> complete_refund(Draft& draft) {
  const PayArguments& arguments = draft.arguments;
  if (!arguments.debits.empty() || arguments.amount.empty())
    return draft.post_all(arguments.amount);
  if (!arguments.ledger.empty())
    if (auto checked = check_refund_ledger(draft); !checked) return checked;
  if (auto answered = draft.book.check_answered(); !answered) return answered;
  const auto scale = find_refund_scale(draft);
  const auto amount = scale ? parse_amount(arguments.amount, *scale) : scale.error();
  if (!amount) return amount.error();
  draft.request.amount = *amount;
  return {};
}

Result<void> complete_payment(Draft& draft) {
  const PayArguments& arguments = draft.arguments;
  if (!arguments.balances_debit && !arguments.balances_credit) {
    if (arguments.closes) return base::bad_argument("--close: expected --balancing too");
    return draft.post_all(arguments.amount);
  }
  if (arguments.debits.size() != 1 || arguments.credits.size() != 1)
    return base::bad_argument("--balancing: expected one --debit and one --credit");
  draft.request.balanced = arguments.balances_debit ? BalancedSide::debit : BalancedSide::credit;
  draft.request.closes_account = arguments.closes;
  return draft.post_all(arguments.amount.empty() ? "all" : arguments.amount);
}

void add_pay_options(CLI::App& command, PayArguments& arguments) {
  add_side(command, "--debit", arguments.debits, "Account to take the money from")->required();
  add_side(command, "--credit", arguments.credits, "Account that receives the money")->required();
  add_amount(command, "--amount", arguments.amount,
             "Decimal amount, with no more decimal places than the ledger has");
  command.add_option("--ledger", arguments.ledger, "Fail unless all accounts are in this ledger")
      ->type_name("LEDGER");
  command.add_flag("--balancing", arguments.balances_debit,
                   "Move what the debited account has available, up to --amount");
  command
      .add_flag("--balancing-credit", arguments.balances_credit,
                "Move what the credited account is below zero, up to --amount")
      ->excludes("--balancing");
  command.add_flag("--close", arguments.closes, "Close the account that the payment has balanced");
  add_payment_options(command, arguments);
}

void add_refund_options(CLI::App& command, PayArguments& arguments) {
  add_payment_id(command, "PAYMENT", arguments.related, "ID of the payment or capture to refund")
      ->required();
  add_amount(command, "--amount", arguments.amount,
             "Amount to refund, if the payment was between two accounts");
  add_position(command, "--position", arguments.related_at,
               "Position of the payment, if its ID was paid more than once");
  command
      .add_option("--ledger", arguments.ledger,
                  "Ledger of the amounts (needed only if the record is unavailable)")
      ->type_name("LEDGER");
  CLI::Option* debit =
      add_side(command, "--debit", arguments.debits, "Account that returns the money");
  debit->needs(add_side(command, "--credit", arguments.credits, "Account that receives the refund")
                   ->needs(debit));
  add_payment_options(command, arguments);
}

}  // namespace

const RequestForm kPayForm{"pay", PaymentKind::payment, add_pay_options, complete_payment};
const RequestForm kRefundForm{"refund", PaymentKind::refund, add_refund_options, complete_refund};

void add_pay_commands(Menu& menu, CLI::App& payment_group) {
  add_payment_command(menu, menu.root(), kPayText, kPayForm);
  add_payment_command(menu, menu.root(), kRefundText, kRefundForm);
  add_link_command(menu, payment_group);
}

}  // namespace casbook::cli
