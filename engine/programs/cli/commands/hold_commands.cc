// hold place, capture, change, void, show, list, expire.
#include <map>

#include "cli/commands/paying.h"
#include "cli/hold_json.h"
#include "service/names.h"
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

ExitCode void_hold(const HoldArguments& arguments, const Common& common) {
  if (!arguments.id.empty()) return run_payment(kVoidForm, arguments, common);
  const auto opened = open_book(arguments.book, common, service::Access::write, arguments.level);
  if (!opened) return refuse_unreached(common, opened.error());
  service::LedgerService& book = **opened;
  if (auto allowed = expect_void_outside_job(book, arguments.is_unguarded, "Add --id"); !allowed)
    return refuse(common, allowed.error());
  name_payer(book, arguments.related, arguments.payer);
  const auto hold = book.void_hold(payment_id(arguments.related));
  if (!hold) return refuse_at_level(common, book, hold.error());
  service::Names names = book.names();
  Json object = hold_json(*hold, names, common.json);
  object["level"] = book.reached_level();
  print_object(object, common.json);
  return ExitCode::done;
}

ExitCode show_hold(const HoldArguments& arguments, const Common& common) {
  const auto book = open_book(arguments.book, common, service::Access::read, arguments.level);
  if (!book) return refuse(common, book.error());
  name_payer(**book, arguments.related, arguments.payer);
  const auto hold = (*book)->hold(payment_id(arguments.related));
  if (!hold) return refuse(common, hold.error());
  service::Names names = (*book)->names();
  print_object(hold_json(*hold, names, common.json), common.json);
  return ExitCode::done;
}

void print_held_sums(std::span<const HoldInfo> holds, service::Names& names, bool as_json,
                     bool as_csv) {
  struct Held {
    Sum amount = 0;
    uint64_t count = 0;
    uint32_t scale = 0;
  };
  std::map<std::string, Held> ledgers;
  for (const HoldInfo& hold : holds) {
    Held& held = ledgers[names.of(hold.account).ledger];
    held = {held.amount + hold.held(), held.count + 1, names.of(hold.account).scale};
  }
  Table table({{"ledger"}, {"holds", Align::right}, {"held", Align::right}}, as_json, as_csv);
  for (const auto& [ledger, held] : ledgers)
    table.add(
        {{"ledger", ledger}, {"holds", held.count}, {"held", format_sum(held.amount, held.scale)}});
  table.finish();
}

ExitCode list_holds(const HoldArguments& arguments, const Common& common) {
  const auto book = open_book(arguments.book, common, service::Access::read, arguments.level);
  if (!book) return refuse(common, book.error());
  std::optional<Account> account;
  if (!arguments.account.empty()) {
    const auto found = (*book)->find_account(account_id(arguments.account));
    if (!found) return refuse(common, found.error());
    account = *found;
  }
  const auto holds = (*book)->holds(account);
  if (!holds) return refuse(common, holds.error());
  service::Names names = (*book)->names();
  if (arguments.as_sums) {
    print_held_sums(*holds, names, common.json, arguments.as_csv);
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
  for (const HoldInfo& hold : *holds)
    if (!table.add(hold_json(hold, names, common.json || arguments.as_csv))) break;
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
