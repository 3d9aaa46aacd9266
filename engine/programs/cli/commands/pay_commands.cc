// pay, refund, payment link: moving money.
#include <algorithm>

#include "base/error.h"
#include "base/quote.h"
#include "cli/apply/formats/csv.h"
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
    "Examples:\n"
    "  casbook pay demo --id 4710 --debit bank --credit alice --amount 1 --durable\n"
    "  casbook pay demo --id 4711 --debit alice=100 --credit shop=97 --credit fees=3 \\\n"
    "      --reference 'Invoice 2026-17'\n"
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

constexpr CommandText kLinkText{
    "link", "Make several payments atomically",
    "Either all of the payments are executed, or no payment is. You can link up to 32\n"
    "payments. They commit at one position, and each has its own ID and receipt. They\n"
    "are checked in order, so a payment can spend money that an earlier one credits.\n"
    "\n"
    "To link payments in a file, use the column link_id. See casbook apply --help.\n"
    "\n"
    "Example:\n"
    "  casbook payment link demo --pay s1,alice,shop,100 --pay s2,shop,fees,3,CZK,Commission"};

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
  const bool is_retry = static_cast<bool>(draft.book.lookup(own));
  if (auto answered = draft.book.check_answered(); !answered) return answered.error();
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

Result<void> complete_refund(Draft& draft) {
  const PayArguments& arguments = draft.arguments;
  if (!arguments.debits.empty() || arguments.amount.empty()) return draft.post_all();
  if (!arguments.ledger.empty())
    if (const auto found = find_refunded(draft); found && found->payment.record_held)
      if (const std::string paid_in =
              draft.book.names().of(found->payment.postings[0].account).ledger;
          paid_in != arguments.ledger)
        return base::error_of(Code::ledger_mismatch,
                              "--ledger is " + arguments.ledger + ", but payment " +
                                  base::quoted(arguments.related) + " was in " + paid_in);
  if (auto answered = draft.book.check_answered(); !answered) return answered;
  const auto scale = find_refund_scale(draft);
  const auto amount = scale ? parse_amount(arguments.amount, *scale) : scale.error();
  if (!amount) return amount.error();
  draft.request.amount = *amount;
  return {};
}

Result<Request> parse_linked(const std::string& row, BookClient& book) {
  CsvRecord record = split_line(row, ',');
  std::vector<std::string>& fields = record.fields;
  if (record.problem || fields.size() < 4 || fields.size() > 6)
    return base::bad_argument("--pay: expected ID,DEBIT,CREDIT,AMOUNT[,LEDGER[,REFERENCE]], got " +
                              base::quoted(row));
  fields.resize(6);
  if (fields[4].empty()) {
    const auto found = find_ledger_of(book, std::span(fields).subspan(1, 2));
    if (!found) return found.error();
    fields[4] = *found;
  }
  const auto ledger = book.find_ledger(fields[4]);
  if (!ledger) return ledger.error();
  const auto order =
      parse_order({fields[0], fields[1], fields[2], fields[3], {}, {}, {}, fields[5]}, *ledger);
  if (!order) return base::bad_argument("--pay " + base::quoted(row) + ": " + order.error().detail);
  Request request = request_of(*order);
  const auto find = [&](const AccountId& id) -> Result<Account> {
    auto found = book.find_account(id);
    return found || !is_missing_or_hidden(found.error()) ? found : Code::account_missing;
  };
  if (auto added = add_postings(*order, *ledger, find, request); !added) return added.error();
  return request;
}

struct LinkArguments : PayArguments {
  std::vector<std::string> rows;
};

ExitCode pay_linked(const LinkArguments& arguments, const Common& common) {
  const auto opened = open_book(arguments.book, common, Access::write, arguments.level);
  if (!opened) return refuse(common, opened.error());
  BookClient& book = **opened;
  std::vector<Request> requests;
  for (const std::string& row : arguments.rows) {
    const auto request = parse_linked(row, book);
    if (!request) return refuse(common, book.explain_unwritable(request.error()));
    requests.push_back(*request);
  }
  requests.front().lease = arguments.lease;
  requests.front().token = arguments.token;
  const auto receipts = book.send_linked(requests);
  if (!receipts) {
    Error error = book.explain_unwritable(receipts.error());
    Json subject = Json::object();
    if (const auto index = std::exchange(error.payment, {})) {
      const CsvRecord row = split_line(arguments.rows[*index], ',');
      subject["id"] = row.fields[0];
      if (error.posting) subject["account"] = row.fields[1 + *error.posting];
      print_error("the linked payments were refused because of payment " + row.fields[0]);
    }
    return refuse_at_level(common, book, error, subject);
  }
  const auto level = book.finish_level(receipts->front().position);
  if (!level) return refuse(common, level.error());
  Names names = book.names();
  for (size_t i = 0; i < requests.size(); ++i) {
    if (i > 0 && !common.json) print("\n");
    print_object(receipt_json(requests[i], (*receipts)[i], *level, names), common.json);
  }
  return ExitCode::done;
}

void add_pay(Menu& menu) {
  auto arguments = std::make_shared<PayArguments>();
  CLI::App& command = menu.command(menu.root(), kPayText, [arguments](const Common& common) {
    return run_payment(*arguments, common, PaymentKind::payment, &Draft::post_all);
  });
  add_book(command, arguments->book);
  add_side(command, "--debit", arguments->debits, "Account to take the money from")->required();
  add_side(command, "--credit", arguments->credits, "Account that receives the money")->required();
  add_amount(command, "--amount", arguments->amount,
             "Decimal amount, with no more decimal places than the ledger has");
  command.add_option("--ledger", arguments->ledger, "Fail unless all accounts are in this ledger")
      ->type_name("LEDGER");
  add_payment_options(command, *arguments);
}

void add_refund(Menu& menu) {
  auto arguments = std::make_shared<PayArguments>();
  CLI::App& command = menu.command(menu.root(), kRefundText, [arguments](const Common& common) {
    return run_payment(*arguments, common, PaymentKind::refund, complete_refund);
  });
  add_book(command, arguments->book);
  add_payment_id(command, "PAYMENT", arguments->related, "ID of the payment or capture to refund")
      ->required();
  add_amount(command, "--amount", arguments->amount,
             "Amount to refund, if the payment was between two accounts");
  add_position(command, "--position", arguments->related_at,
               "Position of the payment, if its ID was paid more than once");
  command
      .add_option("--ledger", arguments->ledger,
                  "Ledger of the amounts (needed only if the record is unavailable)")
      ->type_name("LEDGER");
  CLI::Option* debit =
      add_side(command, "--debit", arguments->debits, "Account that returns the money");
  debit->needs(add_side(command, "--credit", arguments->credits, "Account that receives the refund")
                   ->needs(debit));
  add_payment_options(command, *arguments);
}

}  // namespace

void add_pay_commands(Menu& menu, CLI::App& payment_group) {
  add_pay(menu);
  add_refund(menu);
  auto arguments = std::make_shared<LinkArguments>();
  CLI::App& command = menu.command(payment_group, kLinkText, [arguments](const Common& common) {
    return pay_linked(*arguments, common);
  });
  add_book(command, arguments->book);
  add_side(command, "--pay", arguments->rows,
           "One payment as ID,DEBIT,CREDIT,AMOUNT[,LEDGER[,REFERENCE]]")
      ->type_name("ROW")
      ->required();
  add_guard_options(command, *arguments);
}

}  // namespace casbook::cli
