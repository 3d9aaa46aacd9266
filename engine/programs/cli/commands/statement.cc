// statement: an account over a period, from the journal.
#include "cli/answers.h"
#include "cli/book_options.h"
#include "cli/open_book.h"
#include "cli/payment_json.h"
#include "shared/output.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

constexpr CommandText kStatementText{
    "statement", "Print an account's statement for a period",
    "The statement has an opening balance, a line for each movement and a closing balance. It is\n"
    "read from the journal and its archive, includes only durable payments, and does not delay\n"
    "new ones. The balance is the sum of available and held funds, so a hold appears with the\n"
    "amount 0. Each line shows the time at which it was booked. If this host lacks records of the\n"
    "period, the command fails with past_missing.\n"
    "\n"
    "Examples:\n"
    "  casbook statement demo alice --from 2026-03-01 --to 2026-03-31\n"
    "  casbook statement demo alice --from 2026-03-01T00:00+01 --to 2026-04-01T00:00+02 --csv"};

struct StatementArguments {
  std::string book, account;
  service::AskedPeriod period;
  service::LevelOptions level;
  bool as_csv = false;
};

std::vector<Column> statement_columns(bool as_csv) {
  std::vector<Column> columns{{"time"},
                              {"kind"},
                              {"payment"},
                              {"amount", Align::right},
                              {"balance", Align::right},
                              {"available", Align::right},
                              {"held", Align::right},
                              {"with"},
                              {"reference"}};
  if (as_csv)
    columns.insert(columns.end(), {{"related"}, {"code"}, {"position"}, {"account"}, {"ledger"}});
  columns.insert(columns.end(), {{"user", Align::left, ""}, {"ordered_at", Align::left, ""}});
  return columns;
}

class StatementPrinter {
 public:
  StatementPrinter(const client::AccountView& opening, bool as_json, bool as_csv)
      : account_(opening),
        table_(statement_columns(as_csv), as_json, as_csv),
        now_{{}, opening.available, opening.held} {}

  void open(std::optional<int64_t> time_ms) {
    table_.add_row([&](auto& line) { describe("opening", time_ms, line); });
  }

  bool add(const service::AccountMovement& movement) {
    count_money_under_way(movement);
    const AccountBalance after{{}, movement.available, movement.held};
    if (!movement.is_list)
      return add_line(movement, movement.lines.empty() ? nullptr : &movement.lines[0].payment,
                      after);
    bool is_read = true;
    for (const service::AccountLine& line : movement.lines)
      is_read = add_line(movement, &line.payment,
                         {{}, now_.available + line.change, now_.held + line.held_change});
    // The recorded balance is authoritative, so add a line if the earlier lines do not reach it.
    const bool is_told = now_.available == after.available && now_.held == after.held;
    return is_told ? is_read : add_line(movement, nullptr, after);
  }

  // Takes over what is held at the end of the period, unless later payments have intervened.
  void settle(const client::AccountView& end) {
    if (Sum{end.available} + end.held == Sum{now_.available} + now_.held)
      now_ = {{}, end.available, end.held};
  }

  void close(std::optional<int64_t> time_ms) {
    table_.add_row([&](auto& line) {
      describe("closing", time_ms, line);
      line["lines"] = lines_;
      line["debits"] = format_sum(debits_, account_.scale);
      line["credits"] = format_sum(credits_, account_.scale);
    });
    table_.finish();
  }

 private:
  // Money that is on its way to another group is held, but has no line of its own.
  void count_money_under_way(const service::AccountMovement& movement) {
    Sum held = movement.held;
    for (const service::AccountLine& line : movement.lines) held -= line.held_change;
    if (movement.lines.empty() || held == now_.held) return;
    now_.available = static_cast<Amount>(Sum{now_.available} + now_.held - held);
    now_.held = static_cast<Amount>(held);
  }

  void describe(const char* kind, std::optional<int64_t> time_ms, auto& line) const {
    line["kind"] = kind;
    line["account"] = account_.id;
    line["ledger"] = account_.ledger;
    if (time_ms) line["time"] = format_time(*time_ms);
    if (!time_ms) line["time"] = Json();
    line["balance"] = format_sum(Sum{now_.available} + now_.held, account_.scale);
    line["available"] = format_amount(now_.available, account_.scale);
    line["held"] = format_amount(now_.held, account_.scale);
  }

  bool add_line(const service::AccountMovement& record, const service::PaymentDetails* payment,
                const AccountBalance& after) {
    const Sum amount = Sum{after.available} + after.held - now_.available - now_.held;
    const AccountBalance before = std::exchange(now_, after);
    ++lines_;
    (amount < 0 ? debits_ : credits_) += amount < 0 ? -amount : amount;
    return table_.add_row([&](auto& line) {
      describe(payment ? payment_kind_name(payment->view.kind) : record_kind_name(record.kind),
               record.time_ms, line);
      line["amount"] = format_sum(amount, account_.scale);
      line["change"] = format_sum(Sum{after.available} - before.available, account_.scale);
      line["held_change"] = format_amount(after.held - before.held, account_.scale);
      line["position"] = std::to_string(record.position.value);
      if (!payment) return;
      line["payment"] = payment->view.id;
      line["code"] = payment->view.code;
      line["with"] = list_others(*payment, account_);
      add_particulars(*payment, line);
    });
  }

  const client::AccountView account_;
  Table table_;
  AccountBalance now_;
  uint64_t lines_ = 0;
  Sum debits_ = 0, credits_ = 0;
};

ExitCode print_statement(const StatementArguments& arguments, const Common& common) {
  const auto book = open_book(arguments.book, common, client::Access::read, arguments.level);
  if (!book) return refuse(common, book.error());
  std::optional<StatementPrinter> printer;
  const auto add = [&](const service::MovementPage& page) {
    if (!printer)
      printer.emplace(page.opening, common.json, arguments.as_csv).open(arguments.period.from_ms);
    return std::ranges::all_of(page.items,
                               [&](const auto& movement) { return printer->add(movement); });
  };
  const std::string& id = arguments.account;
  auto read = (*book)->read_pages(service::ReadMovements{id, arguments.period}, add);
  // A gap from before the account was opened takes nothing from its statement.
  if (!read && read.error().code == Code::past_missing && !printer && !arguments.period.from_ms &&
      !(*book)->is_sharded())
    if (const auto account = (*book)->read_account(account_id(id)))
      if ((*book)->read_pages(
              service::ReadMovements{id, {account->opened_ms, arguments.period.to_ms}}, add))
        read = {};
  if (!read) return refuse(common, read.error());
  // A payment to another group may have begun or ended since the last line.
  if ((*book)->is_sharded()) {
    const auto end = (*book)->ask(service::ReadBalance{id, {{}, arguments.period.to_ms}});
    if (end) printer->settle(end->view);
    if (!end && end.error().code != Code::account_missing) return refuse(common, end.error());
  }
  printer->close(arguments.period.to_ms);
  return ExitCode::done;
}

}  // namespace

void add_statement_command(Menu& menu) {
  auto arguments = std::make_shared<StatementArguments>();
  CLI::App& command = add_with_book(menu, menu.root(), kStatementText, arguments, print_statement);
  add_id(command, "ACCOUNT", arguments->account, "ID of the account")->required();
  add_period(command, arguments->period, PeriodText::printed);
  add_csv(command, arguments->as_csv);
  add_level_options(command, arguments->level);
}

}  // namespace casbook::cli
