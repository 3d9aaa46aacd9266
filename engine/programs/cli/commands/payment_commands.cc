// payment show, search, forget-refunds: payments that were made.
#include <algorithm>
#include <clocale>
#include <cwctype>

#include "base/visible_text.h"
#include "cli/answers.h"
#include "cli/book_options.h"
#include "cli/commands/paying.h"
#include "cli/hold_json.h"
#include "cli/open_book.h"
#include "cli/payment_export.h"
#include "cli/payment_json.h"
#include "service/hold_history.h"
#include "support/time_text.h"
#include "api/retry_search.h"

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

void add_refunded(const service::PaymentReport& report, service::Names& names, Json& object) {
  const PaymentInfo& payment = report.found.payment;
  if (!report.refunded) object["refunded"] = "unknown";
  for (uint32_t i = 0; report.refunded && i < payment.posting_count; ++i)
    if (const Amount refunded = (*report.refunded)[i]; refunded != 0)
      object["postings"][i]["refunded"] = names.amount(payment.postings[i].account, refunded);
}

// Without its record, only the table of holds can tell that a payment was a hold.
void add_hold_state(service::LedgerService& book, const PaymentInfo& payment, bool may_search, bool as_json, Json& object) {
  if (!payment.executed || (payment.record_held && payment.kind != PaymentKind::hold)) return;
  PaymentInfo placing = payment;
  placing.kind = PaymentKind::hold;
  const auto hold = service::find_hold_of(book, placing, may_search && payment.record_held);
  if (!hold && payment.record_held) object["hold_state"] = "unknown";
  if (!hold) return;
  service::Names names = book.names();
  const Json state = hold_json(*hold, names, as_json);
  for (const char* field : {"state", "amount", "held", "captured", "remaining", "remaining_seconds", "ended", "ended_position"})
    if (state.contains(field)) object[std::string("hold_") + field] = state[field];
}

ExitCode show_payment(const SearchArguments& arguments, const Common& common) {
  const auto book = open_book(arguments.book, common, service::Access::read, arguments.level);
  if (!book) return refuse(common, book.error());
  name_payer(**book, arguments.id, arguments.account);
const auto report = api::find_order({payment_id(arguments.id), arguments.at == Position{} ? std::nullopt : std::optional(arguments.at), arguments.is_recent},
[&](const api::PaymentSelector& one) { return (*book)->report_payment(one); }, [](const service::PaymentReport& one) { return one.found.payment; });
  if (!report) return refuse_about(common, report.error(), "payment ID", arguments.id);
  const api::FoundPayment& found = report->found;
  service::Names names = (*book)->names();
  Json object = payment_json(found.payment, names);
  if (found.payment.record_held)
    add_refunded(*report, names, object);
  else
    object["record_missing"] = found.record_error ? message_of(*found.record_error) : "";
  add_hold_state(**book, found.payment, !arguments.is_recent, common.json, object);
  for (size_t i = 0; i < found.guards.size(); ++i) {
    const auto& name = report->lease_names[i];
    object["leases"].push_back({{"lease", name ? Json(*name) : Json()},
                                {"token", std::to_string(found.guards[i].token.value)}});
  }
  print_object(object, common.json);
  return ExitCode::done;
}

std::u32string fold_case(std::string_view text) {
  static const auto unicode = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  std::u32string folded;
  while (!text.empty()) {
    const base::Character next = base::first_character(text);
    const wint_t code = next.bytes ? next.code : static_cast<unsigned char>(text[0]);
    folded += static_cast<char32_t>(unicode ? towlower_l(code, unicode) : std::towlower(code));
    text.remove_prefix(std::max<size_t>(next.bytes, 1));
  }
  return folded;
}

ExitCode search_payments(const SearchArguments& arguments, const Common& common) {
  const auto book = open_book(arguments.book, common, service::Access::read, arguments.level);
  if (!book) return refuse(common, book.error());
  service::PaymentQuery query{arguments.period};
  if (!arguments.id.empty()) query.id = payment_id(arguments.id);
  if (!arguments.account.empty()) query.account = account_id(arguments.account);
  const std::u32string reference = fold_case(arguments.reference);
  service::Names names = (*book)->names();
  std::optional<PaymentExport> csv;
  bool has_begun = false;
  const auto begin = [&] {
    has_begun = true;
    const bool is_filtered = arguments.code || query.id || query.account || !reference.empty();
    if (arguments.as_csv)
      csv.emplace(names, is_filtered ? PaymentExport::Rows::chosen : PaymentExport::Rows::all);
  };
  Table table({{"position", Align::right}, {"time"}, {"id"}, {"kind"}, {"postings"}, {"reference"}, {"user", Align::left, ""}, {"ordered_at", Align::left, ""}},
              common.json);
  const auto put = [&](const PaymentInfo& payment) {
    if (arguments.code.value_or(payment.code) != payment.code) return true;
    if (!reference.empty() && fold_case(payment.reference()).find(reference) == reference.npos) return true;
    if (csv) return csv->add(payment);
    Json object = payment_json(payment, names);
    object["kind"] = payment_kind_name(payment.kind);
    if (!common.json) object["postings"] = postings_text(payment, names);
    return table.add(object);
  };
  const auto note_refusal = [&](const PaymentInfo& refusal) {
    if (csv) csv->add(refusal);
  };
  const auto read = (*book)->search_payments(query, {begin, put, note_refusal});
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
