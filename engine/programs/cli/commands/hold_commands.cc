// hold place, capture, change, void, show, list, expire.
#include <map>

#include "cli/commands/paying.h"
#include "cli/hold_json.h"
#include "shared/output.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

constexpr CommandText kPlaceHoldText{
    "place", "Place a hold on money for a later payment",
    "Moves the amount from the available balance of the account to its held balance.\n"
    "The same limits and lease checks apply as for a payment. The value of --id\n"
    "identifies the hold in later commands. A hold ends when it is captured, is\n"
    "voided or expires.\n"
    "\n"
    "Example:\n"
    "  casbook hold place demo --id auth-1 --debit alice --amount 80 --ledger CZK --ttl 7d"};

constexpr CommandText kCaptureText{
    "capture", "Pay all or part of a hold",
    "A capture is a payment with its own payment ID. It ends the hold, and what is not\n"
    "captured becomes available again. With --partial, the rest stays held instead.\n"
    "\n"
    "With --debit, you give all postings yourself, as for casbook pay. One of them\n"
    "must debit the account of the hold.\n"
    "\n"
    "Examples:\n"
    "  casbook hold capture demo auth-1 --id cap-1 --credit shop\n"
    "  casbook hold capture demo auth-1 --id cap-1 --credit shop --amount 62.50\n"
    "  casbook hold capture demo auth-1 --id cap-1 --credit shop --amount 20 --partial\n"
    "  casbook hold capture demo auth-1 --id cap-1 --credit shop=60 --credit fees=2.50"};

constexpr CommandText kChangeHoldText{
    "change", "Raise, lower or extend an open hold",
    "A change has its own payment ID. The amount is the hold's new total, and not the\n"
    "difference. A raise is subject to the limits of the account.\n"
    "\n"
    "Example:\n"
    "  casbook hold change demo auth-1 --id auth-1-raise --amount 120 --ttl 3d"};

constexpr CommandText kVoidText{
    "void", "End a hold and make its money available again",
    "Voiding a hold again changes nothing. A hold that was captured cannot be voided.\n"
    "\n"
    "Example:\n"
    "  casbook hold void demo auth-1"};

constexpr CommandText kShowHoldText{"show", "Show a hold",
                                    "Shows a hold that is open or has ended.\n"
                                    "\n"
                                    "Example:\n"
                                    "  casbook hold show demo auth-1"};

constexpr CommandText kListHoldsText{"list", "List the open holds, oldest first",
                                     "Examples:\n"
                                     "  casbook hold list demo --account alice\n"
                                     "  casbook hold list demo --sum"};

constexpr CommandText kExpireText{
    "expire", "End all holds whose TTL has passed",
    "A daemon does this within a second, so only a book without one needs this\n"
    "command. Payments do not depend on it, because a payment that needs the money\n"
    "ends such a hold itself.\n"
    "\n"
    "Example:\n"
    "  casbook hold expire demo"};

struct HoldArguments : PayArguments {
  std::string account;
  bool as_csv = false, as_sums = false;
};

Result<service::HoldDetails> send_bare_void(client::CommandBook& book, const PaymentId& id) {
  // The result is the hold, so a gateway's user who may not read it is refused before the change.
  if (const auto before = book.find_hold(id);
      !before && !book.local() && before.error().code != Code::hold_missing)
    return before.error();
  service::NamedRequest request(PaymentKind::hold_void, id);
  request.account = book.find_payer(id);
  const auto voided = book.submit({&request, 1}, false);
  return voided ? book.find_hold(id) : voided.error();
}

ExitCode void_hold(const HoldArguments& arguments, const Common& common) {
  if (!arguments.id.empty()) return run_payment(kVoidForm, arguments, common);
  const auto opened = open_book(arguments.book, common, client::Access::write, arguments.level);
  if (!opened) return refuse_unreached(common, opened.error());
  client::CommandBook& book = **opened;
  if (auto allowed = expect_void_outside_job(book, arguments.is_unguarded, "Add --id"); !allowed)
    return refuse(common, allowed.error());
  name_payer(book, arguments.related, arguments.payer);
  const auto hold = send_bare_void(book, payment_id(arguments.related));
  if (!hold) return refuse_at_level(common, book, hold.error());
  Json object = hold_json(hold->view, common.json);
  object["level"] = book.reached_level();
  print_object(object, common.json);
  return ExitCode::done;
}

ExitCode show_hold(const HoldArguments& arguments, const Common& common) {
  const auto book = open_book(arguments.book, common, client::Access::read, arguments.level);
  if (!book) return refuse(common, book.error());
  name_payer(**book, arguments.related, arguments.payer);
  const auto hold = (*book)->find_hold(payment_id(arguments.related));
  if (!hold) return refuse(common, hold.error());
  print_object(hold_json(hold->view, common.json), common.json);
  return ExitCode::done;
}

void print_held_sums(std::span<const client::HoldView> holds, bool as_json, bool as_csv) {
  struct Held {
    Sum amount = 0;
    uint64_t count = 0;
    uint32_t scale = 0;
  };
  std::map<std::string, Held> ledgers;
  for (const client::HoldView& hold : holds) {
    Held& held = ledgers[hold.ledger];
    held = {held.amount + held_by(hold), held.count + 1, hold.scale};
  }
  Table table({{"ledger"}, {"holds", Align::right}, {"held", Align::right}}, as_json, as_csv);
  for (const auto& [ledger, held] : ledgers)
    table.add(
        {{"ledger", ledger}, {"holds", held.count}, {"held", format_sum(held.amount, held.scale)}});
  table.finish();
}

ExitCode list_holds(const HoldArguments& arguments, const Common& common) {
  const auto book = open_book(arguments.book, common, client::Access::read, arguments.level);
  if (!book) return refuse(common, book.error());
  std::vector<client::HoldView> holds;
  auto read = (*book)->expect_one_book("casbook hold list");
  if (read)
    read = (*book)->read_pages(service::ListOpenHolds{arguments.account}, [&](auto& page) {
      std::ranges::move(page.items, std::back_inserter(holds));
      return true;
    });
  if (!read) return refuse(common, read.error());
  if (arguments.as_sums) {
    print_held_sums(holds, common.json, arguments.as_csv);
    return ExitCode::done;
  }
  Table table({{"hold"},
               {"account"},
               {"ledger"},
               {"amount", Align::right},
               {"placed"},
               {arguments.as_csv ? "remaining_seconds" : "remaining", Align::right},
               {"held", Align::right}},
              common.json, arguments.as_csv);
  for (const client::HoldView& hold : holds)
    if (!table.add(hold_json(hold, common.json || arguments.as_csv))) break;
  table.finish();
  return ExitCode::done;
}

ExitCode expire_holds(const HoldArguments& arguments, const Common& common) {
  auto writer = service::open_writer(arguments.book, common.directory, arguments.level.timeout);
  if (!writer) return refuse(common, writer.error());
  const Book& book = writer->book;
  const Level level = arguments.level.level_in(book);
  if (auto available = service::check_level(arguments.book, common.directory, level); !available)
    return refuse(common, available.error());
  const auto count = writer->session.expire_holds();
  const auto reached = count ? service::await_level(book, arguments.book, common.directory,
                                                    book.position(), arguments.level)
                             : count.error();
  if (!reached) return refuse(common, reached.error());
  print_object({{"expired", *count}, {"level", level_name(level)}}, common.json);
  return ExitCode::done;
}

}  // namespace

void add_hold_commands(Menu& menu) {
  auto arguments = std::make_shared<HoldArguments>();
  CLI::App& group = menu.group("hold", "Place, capture, change, void and list holds");
  add_payment_command(menu, group, kPlaceHoldText, kPlaceForm);
  add_payment_command(menu, group, kCaptureText, kCaptureForm);
  add_payment_command(menu, group, kChangeHoldText, kChangeForm);
  CLI::App& voiding = add_with_book(menu, group, kVoidText, arguments, void_hold);
  kVoidForm.add_options(voiding, *arguments);
  add_unguarded_flag(voiding, arguments->is_unguarded);
  add_level_options(voiding, arguments->level);
  CLI::App& show = add_with_book(menu, group, kShowHoldText, arguments, show_hold);
  add_payment_id(show, "HOLD", arguments->related, "ID of the hold")->required();
  add_payer_option(show, arguments->payer);
  add_level_options(show, arguments->level);
  CLI::App& list = add_with_book(menu, group, kListHoldsText, arguments, list_holds);
  add_id(list, "--account", arguments->account, "List only the holds on this account");
  list.add_flag("--sum", arguments->as_sums,
                "Print the number of holds and their total for each ledger");
  add_csv(list, arguments->as_csv);
  add_level_options(list, arguments->level);
  add_level_options(add_with_book(menu, group, kExpireText, arguments, expire_holds),
                    arguments->level);
}

}  // namespace casbook::cli
