// pay and refund.
#include <algorithm>

#include "api/payment_search.h"
#include "base/error.h"
#include "cli/commands/paying.h"

namespace casbook::cli {

namespace {

constexpr CommandText kPayText{
    "pay", "Transfer money between accounts",
    "The payment ID is the idempotency key. A retry with the same ID and the same\n"
    "content returns the first result, and moves no money. A refusal for insufficient\n"
    "funds is also remembered, so use a new ID after you have funded the account.\n"
    "The book remembers every ID for ever.\n"
    "\n"
    "The command waits until the result is durable, unless the book has no journal.\n"
    "Exit status 1 means that the payment is declined, and that no attempt of it has\n"
    "moved money. With status 4 the ID may have moved money, so do not use another.\n"
    "\n"
    "To pay between more than two accounts, omit --amount and give 2 to 8 postings as\n"
    "ACCOUNT=AMOUNT. Debits and credits must be equal in each ledger.\n"
    "\n"
    "A balancing payment moves as much as is available, which may be nothing, and\n"
    "prints that amount. --amount is then its maximum, and may be omitted.\n"
    "\n"
    "Examples:\n"
    "  casbook pay demo --id 4710 --debit bank --credit alice --amount 1\n"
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

// A retry must reach the book even if the records of the refund and its original are gone.
Result<std::string> find_refund_ledger(Draft& draft) {
  if (!draft.ledger.empty()) return draft.ledger;
  client::CommandBook& book = draft.book;
  const service::NamedRequest& request = draft.request;
  if (const auto ledgers = book.ledgers(); ledgers.size() == 1) return ledgers[0].name;
  const auto earlier = book.lookup(request.id());
  if (earlier.is_unknown()) return earlier.error();
  const auto has_record = [](const auto& found) { return found && found->payment.has_record(); };
  auto found = earlier.is_found() ? book.inspect({.id = request.id(), .is_recent = true})
                                  : Code::payment_missing;
  if (earlier.is_absent() || (!has_record(found) && has_one_scale(book)))
    found = book.inspect_order({request.terms.related, request.original_at});
  if (auto answered = book.check_answered(); !answered) return answered.error();
  if (has_record(found)) return found->payment.view.postings[0].ledger;
  if (has_one_scale(book)) return book.ledgers()[0].name;
  if (!found) return found.error();
  if (api::is_record_delayed({.record_error = found->record_error})) return *found->record_error;
  if (earlier.is_absent())
    return base::error_of(Code::overrun,
                          found->record_error ? base::cause_of(*found->record_error) : "");
  return base::bad_argument(
      "--ledger: expected the ledger of the amount. It is needed for this retry, because the "
      "record of the first attempt is no longer available");
}

Result<void> complete_refund(Draft& draft) {
  const PayArguments& arguments = draft.arguments;
  draft.request.ledger = draft.ledger;
  if (!arguments.debits.empty() || arguments.amount.empty())
    return draft.post_all(arguments.amount);
  return draft.take_amount(find_refund_ledger(draft));
}

Result<void> complete_payment(Draft& draft) {
  const PayArguments& arguments = draft.arguments;
  if (!draft.request.is_balancing()) {
    if (draft.request.terms.closes_account)
      return base::bad_argument("--close: expected --balancing too");
    return draft.post_all(arguments.amount);
  }
  if (arguments.debits.size() != 1 || arguments.credits.size() != 1)
    return base::bad_argument("--balancing: expected one --debit and one --credit");
  return draft.post_all(arguments.amount.empty() ? "all" : arguments.amount);
}

void add_pay_options(CLI::App& command, PayArguments& arguments) {
  add_side(command, "--debit", arguments.debits, "Account to take the money from")->required();
  add_side(command, "--credit", arguments.credits, "Account that receives the money")->required();
  add_amount(command, "--amount", arguments.amount, "Decimal amount, which is never rounded");
  command.add_option("--ledger", arguments.ledger, "Fail unless all accounts are in this ledger")
      ->type_name("LEDGER");
  add_payment_options(command, arguments, PaymentKind::payment);
  command.get_option("--balancing-credit")->excludes("--balancing");
}

void add_refund_options(CLI::App& command, PayArguments& arguments) {
  add_payment_id(command, "PAYMENT", arguments.related, "ID of the payment or capture to refund")
      ->required();
  add_amount(command, "--amount", arguments.amount,
             "Amount to refund, if the payment was between two accounts");
  command
      .add_option("--ledger", arguments.ledger,
                  "Ledger of the amounts (needed only if the record is unavailable)")
      ->type_name("LEDGER");
  CLI::Option* debit =
      add_side(command, "--debit", arguments.debits, "Account that returns the money");
  debit->needs(add_side(command, "--credit", arguments.credits, "Account that receives the refund")
                   ->needs(debit));
  add_payment_options(command, arguments, PaymentKind::refund);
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
