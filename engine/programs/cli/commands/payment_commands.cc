// payment show, search, forget-refunds: payments that were made.
#include <algorithm>

#include "cli/answers.h"
#include "cli/book_options.h"
#include "cli/commands/paying.h"
#include "cli/hold_json.h"
#include "cli/open_book.h"
#include "cli/payment_export.h"
#include "cli/payment_json.h"
#include "service/queries/payment_details.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

constexpr CommandText kShowPaymentText{
    "show", "Show the outcome of a payment",
    "Prints the accounts, amounts, reference, leases and refunded amounts of the\n"
    "payment, and the state of a hold. If its record is no longer in memory, the\n"
    "command reads the journal and its archive, unless you pass --recent.\n"
    "\n"
    "Before its upgrade, a book may have used an ID more than once. To list every\n"
    "executed use, run casbook payment search --id. Then choose one with --position.\n"
    "\n"
    "Examples:\n"
    "  casbook payment show demo 4711\n"
    "  casbook payment show demo 4711 --json"};

constexpr CommandText kSearchText{
    "search", "Search or export the payments in the journal and its archive",
    "Lists executed payments, holds and refunds, oldest first. You can load the\n"
    "output of --csv into another book with casbook apply.\n"
    "\n"
    "Examples:\n"
    "  casbook payment search demo --reference 'invoice 2026-17'\n"
    "  casbook payment search demo --from 2026-01-01 --to 2026-12-31 --csv > 2026.csv"};

constexpr CommandText kForgetText{
    "forget-refunds", "Free the space that tracks refunds of old payments",
    "The book tracks how much of each payment has been refunded. This command frees\n"
    "that space for all payments before a position. Those payments can never be\n"
    "refunded afterwards.\n"
    "\n"
    "A book from casbook init moves these sums to disk, so it rarely needs this\n"
    "command. Use it for payments that casbook journal drop-history has dropped.\n"
    "\n"
    "Example:\n"
    "  casbook payment forget-refunds demo --before 281474976710700"};

struct SearchArguments {
  std::string book, id, account, reference;
  std::optional<uint64_t> code;
  service::AskedPeriod period;
  Position before;
  Position at;
  service::LevelOptions level;
  bool as_csv = false, is_recent = false;
};

void add_refunded(const service::InspectedPayment& found, Json& object) {
  const auto& postings = found.payment.view.postings;
  if (found.lacks_refunded) object["refunded"] = "unknown";
  for (size_t i = 0; i < postings.size(); ++i)
    if (const Amount refunded = postings[i].refunded.value_or(0); refunded != 0)
      object["postings"][i]["refunded"] = format_amount(refunded, postings[i].scale);
}

// Returns the hold as its last step in the history has left it, if that has ended it.
std::optional<client::HoldView> find_ended_hold(client::CommandBook& book, const client::PaymentView& placing) {
  const PaymentId id = payment_id(placing.id);
  std::optional<client::HoldView> ended;
  const auto take = [&](const service::PaymentDetails& details) {
    const PaymentInfo step = service::restore_payment(details);
    const auto& hold = details.hold;
    if (step.position <= placing.position || !hold || hold->account != placing.postings[0].account || book::hold_id_of(step) != id)
      return true;
    if (step.kind == PaymentKind::hold) return false;  // The ID names another hold from here on.
    const HoldState state = book::hold_state_after(step);
    if (state == HoldState::open) return true;
    ended = {.id = placing.id, .account = hold->account, .ledger = hold->ledger, .scale = hold->scale, .state = state,
             .amount = hold->amount, .captured = hold->captured, .ended_ms = step.time_ms, .ended = step.position};
    return false;
  };
  // The payment is shown without the state if the history cannot be read.
  if (book.expect_one_book("a search")) (void)book.read_items(service::SearchPayments{.id = placing.id}, take);
  return ended;
}

// Without its record, only the table of holds can tell that a payment was a hold.
void add_hold_state(client::CommandBook& book, const service::PaymentDetails& payment, bool may_search, bool as_json, Json& object) {
  const client::PaymentView& placing = payment.view;
  const auto id = PaymentId::parse(placing.id);
  if (!id || placing.refusal || (payment.has_record() && placing.kind != PaymentKind::hold)) return;
  std::optional<client::HoldView> hold;
  // A hold that has come from another group keeps its time, but has another position.
  if (const auto known = book.find_hold(*id); known && (known->view.placed == placing.position || known->view.placed_ms == placing.time_ms))
    hold = known->view;
  if (!hold && may_search && payment.has_record()) hold = find_ended_hold(book, placing);
  if (!hold && payment.has_record()) object["hold_state"] = "unknown";
  if (!hold) return;
  const Json state = hold_json(*hold, as_json);
  for (const char* field : {"state", "amount", "held", "captured", "remaining", "remaining_seconds", "ended", "ended_position"})
    if (state.contains(field)) object[std::string("hold_") + field] = state[field];
}

ExitCode show_payment(const SearchArguments& arguments, const Common& common) {
  const auto book = open_book(arguments.book, common, client::Access::read, arguments.level);
  if (!book) return refuse(common, book.error());
  name_payer(**book, arguments.id, arguments.account);
  const auto position = arguments.at == Position{} ? std::nullopt : std::optional(arguments.at);
  const auto found = (*book)->inspect_order({payment_id(arguments.id), position, arguments.is_recent}, false);
  if (!found) return refuse_about(common, found.error(), "payment ID", arguments.id);
  Json object = payment_json(found->payment);
  if (found->payment.has_record())
    add_refunded(*found, object);
  else
    object["record_missing"] = found->record_error ? message_of(*found->record_error) : "";
  add_hold_state(**book, found->payment, !arguments.is_recent, common.json, object);
  for (const client::Fence& guard : found->guards)
    object["leases"].push_back({{"lease", guard.lease.empty() ? Json() : Json(guard.lease)},
                                {"token", std::to_string(guard.token.value)}});
  print_object(object, common.json);
  return ExitCode::done;
}

ExitCode search_payments(const SearchArguments& arguments, const Common& common) {
  const auto book = open_book(arguments.book, common, client::Access::read, arguments.level);
  if (!book) return refuse(common, book.error());
  if (auto single = (*book)->expect_one_book("casbook payment search"); !single) return refuse(common, single.error());
  const service::SearchPayments request{arguments.period, arguments.id, arguments.account, arguments.reference, arguments.code, arguments.as_csv};
  const bool is_filtered = request.code || !request.id.empty() || !request.account.empty() || !request.reference.empty();
  std::optional<PaymentExport> csv;
  bool has_begun = false;
  Table table({{"position", Align::right}, {"time"}, {"id"}, {"kind"}, {"postings"}, {"reference"}, {"user", Align::left, ""}, {"ordered_at", Align::left, ""}},
              common.json);
  const auto put = [&](const service::PaymentDetails& payment) {
    if (csv) return csv->add(payment);
    const client::PaymentView& view = payment.view;
    if (common.json) {
      JsonText object = payment_json<JsonText>(payment);
      if (view.kind == PaymentKind::payment) object["kind"] = payment_kind_name(view.kind);
      return print(json_line(object));
    }
    return table.add_row([&](auto& row) {
      row["position"] = std::to_string(view.position.value);
      row["time"] = format_time(view.time_ms);
      row["id"] = view.id;
      row["kind"] = payment_kind_name(view.kind);
      row["postings"] = postings_text(view);
      add_particulars(payment, row);
    });
  };
  const auto read = (*book)->read_pages(request, [&](const auto& page) {
    if (!std::exchange(has_begun, true) && arguments.as_csv)
      csv.emplace(is_filtered ? PaymentExport::Rows::chosen : PaymentExport::Rows::all);
    return std::ranges::all_of(page.items, put);
  });
  if (has_begun) table.finish();
  return read ? ExitCode::done : refuse(common, read.error());
}

ExitCode forget_refunds(const SearchArguments& arguments, const Common& common) {
  auto writer = service::open_writer(arguments.book, common.directory);
  if (!writer) return refuse(common, writer.error());
  const Book& book = writer->book;
  auto done = writer->session.forget_refunds(arguments.before);
  if (done) done = service::await_level(book, arguments.book, common.directory, book.position(), arguments.level);
  if (!done) return refuse(common, done.error());
  print_object({{"no_refunds_before", std::to_string(arguments.before.value)}}, common.json);
  return ExitCode::done;
}

}  // namespace

void add_payment_commands(Menu& menu) {
  auto arguments = std::make_shared<SearchArguments>();
  CLI::App& group =
      menu.group("payment", "Look up, search and export payments, or make linked payments");
  CLI::App& show = add_with_book(menu, group, kShowPaymentText, arguments, show_payment);
  add_payment_id(show, "ID", arguments->id, "ID of the payment")->required();
add_payer_option(show, arguments->account);
  CLI::Option* recent =
      show.add_flag("--recent", arguments->is_recent,
                    "Look only among the IDs that the book remembers, and not in its history");
  add_position(show, "--position", arguments->at, "Show the use of the ID at this position")
      ->excludes(recent);
  CLI::App& search = add_with_book(menu, group, kSearchText, arguments, search_payments);
  search
      .add_option("--reference", arguments->reference,
                  "List only payments whose reference contains this, ignoring case")
      ->type_name("TEXT");
  add_id(search, "--account", arguments->account,
         "List only payments that debit or credit this account");
  add_payment_id(search, "--id", arguments->id,
                 "List only this payment or hold, with its refunds or later steps");
  add_whole_number(search, "--code", arguments->code, "List only payments with this code");
  add_period(search, arguments->period, PeriodText::explained);
  add_csv(search, arguments->as_csv);
  add_pay_commands(menu, group);
  CLI::App& forget = add_with_book(menu, group, kForgetText, arguments, forget_refunds);
  add_position(forget, "--before", arguments->before,
               "First position whose payments can still be refunded")
      ->required();
  for (CLI::App* const command : {&show, &search, &forget}) add_level_options(*command, arguments->level);
}

}  // namespace casbook::cli
