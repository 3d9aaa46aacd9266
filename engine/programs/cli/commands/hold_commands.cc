// hold place, capture, void, show, list, expire.
#include <map>

#include "base/error.h"
#include "cli/commands/paying.h"
#include "cli/names.h"
#include "shared/output.h"
#include "shared/time_text.h"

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
    "capture", "Pay all or part of a hold, and end the hold",
    "A capture is a payment with its own payment ID. Any part of the hold that is not\n"
    "captured becomes available again.\n"
    "\n"
    "Examples:\n"
    "  casbook hold capture demo auth-1 --id cap-1 --credit shop\n"
    "  casbook hold capture demo auth-1 --id cap-1 --credit shop --amount 62.50\n"
    "  casbook hold capture demo auth-1 --id cap-1 --credit shop=60 --credit fees=2.50"};

constexpr CommandText kVoidText{
    "void", "End a hold and make its money available again",
    "Voiding a hold again changes nothing. A hold that was captured cannot be voided.\n"
    "\n"
    "Example:\n"
    "  casbook hold void demo auth-1"};

constexpr CommandText kShowHoldText{
    "show", "Show a hold",
    "Shows a hold that is open, or that ended within the window. To find an older\n"
    "hold, use casbook payment search --id.\n"
    "\n"
    "Example:\n"
    "  casbook hold show demo auth-1"};

constexpr CommandText kListHoldsText{"list", "List the open holds, oldest first",
                                     "Examples:\n"
                                     "  casbook hold list demo --account alice\n"
                                     "  casbook hold list demo --sum"};

constexpr CommandText kExpireText{
    "expire", "End all holds whose TTL has passed",
    "Holds expire lazily, so a hold can still count as held after its TTL. This\n"
    "command brings the balances up to date. Payments do not depend on it, because a\n"
    "payment that needs the money ends such a hold itself.\n"
    "\n"
    "Example:\n"
    "  casbook hold expire demo"};

struct HoldArguments : PayArguments {
  std::string account;
  bool as_csv = false, as_sums = false;
};

Json hold_json(const HoldInfo& hold, Names& names, bool as_json) {
  Json object = {{"hold", hold.id.value.text()},
                 {"account", names.of(hold.account).id},
                 {"ledger", names.of(hold.account).ledger},
                 {"amount", names.amount(hold.account, hold.amount)},
                 {"state", hold_state_name(hold.state)},
                 {"code", hold.code},
                 {"placed", format_time(hold.placed_ms)},
                 {"position", std::to_string(hold.placed.value)}};
  if (hold.state != HoldState::open) {
    object["captured"] = names.amount(hold.account, hold.captured);
    object["ended"] = format_time(hold.ended_ms);
    object["ended_position"] = std::to_string(hold.ended.value);
  } else if (as_json) {
    object["remaining_seconds"] = hold.remaining ? Json(in_seconds(*hold.remaining)) : Json();
  } else {
    object["remaining"] = !hold.remaining                ? "forever"
                          : hold.remaining->count() <= 0 ? "due"
                                                         : in_words(*hold.remaining);
  }
  return object;
}

// Returns what the hold debited. A retry of its capture may come when the book has dropped it.
Result<Posting> find_held(Draft& draft) {
  const auto hold = draft.book.hold(draft.request.related);
  if (hold) return Posting{hold->account, Side::debit, hold->amount};
  if (!draft.book.lookup(draft.request.payment.id())) return hold.error();
  const auto placed = draft.book.find_at(draft.request.related, {});
  if (!placed || !placed->payment.record_held) return hold.error();
  return placed->payment.postings[0];
}

Result<void> complete_capture(Draft& draft) {
  const auto held = find_held(draft);
  if (auto answered = draft.book.check_answered(); !answered) return answered;
  if (!held) return held.error();
  const Names::Known payer = draft.book.names().of(held->account);
  PayArguments whole = draft.arguments;
  whole.ledger = payer.ledger;
  if (whole.amount.empty() && whole.credits[0].find('=') == std::string::npos)
    whole.amount = format_amount(held->amount, payer.scale);
  Draft credits{whole, draft.book, draft.request};
  if (auto posted = credits.post_all(); !posted) return posted;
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

ExitCode place_hold(const HoldArguments& arguments, const Common& common) {
  return run_payment(arguments, common, PaymentKind::hold, [&](Draft& draft) {
    return draft.post(Side::debit, arguments.account, arguments.amount);
  });
}

ExitCode capture_hold(const HoldArguments& arguments, const Common& common) {
  return run_payment(arguments, common, PaymentKind::capture, complete_capture);
}

ExitCode void_hold(const HoldArguments& arguments, const Common& common) {
  const auto opened = open_book(arguments.book, common, Access::write, arguments.level);
  if (!opened) return refuse(common, opened.error());
  BookClient& book = **opened;
  const auto hold = book.void_hold(payment_id(arguments.related));
  if (!hold && hold.error().code == Code::hold_ended)
    return refuse_at_level(common, book, name_in_detail(hold.error(), "hold", arguments.related));
  if (!hold) return refuse_at_level(common, book, hold.error());
  const auto level = book.finish_level(hold->ended);
  if (!level) return refuse(common, level.error());
  Names names = book.names();
  Json object = hold_json(*hold, names, common.json);
  object["level"] = *level;
  print_object(object, common.json);
  return ExitCode::done;
}

ExitCode show_hold(const HoldArguments& arguments, const Common& common) {
  const auto book = open_book(arguments.book, common, Access::read);
  if (!book) return refuse(common, book.error());
  const auto hold = (*book)->hold(payment_id(arguments.related));
  if (!hold) return refuse(common, hold.error());
  Names names = (*book)->names();
  print_object(hold_json(*hold, names, common.json), common.json);
  return ExitCode::done;
}

void print_held_sums(std::span<const HoldInfo> holds, Names& names, bool as_json, bool as_csv) {
  struct Held {
    Sum amount = 0;
    uint64_t count = 0;
    uint32_t scale = 0;
  };
  std::map<std::string, Held> ledgers;
  for (const HoldInfo& hold : holds) {
    Held& held = ledgers[names.of(hold.account).ledger];
    held = {held.amount + hold.amount, held.count + 1, names.of(hold.account).scale};
  }
  Table table({{"ledger"}, {"holds", Align::right}, {"held", Align::right}}, as_json, as_csv);
  for (const auto& [ledger, held] : ledgers)
    table.add(
        {{"ledger", ledger}, {"holds", held.count}, {"held", format_sum(held.amount, held.scale)}});
  table.finish();
}

ExitCode list_holds(const HoldArguments& arguments, const Common& common) {
  const auto book = open_book(arguments.book, common, Access::read);
  if (!book) return refuse(common, book.error());
  std::optional<Account> account;
  if (!arguments.account.empty()) {
    const auto found = (*book)->find_account(account_id(arguments.account));
    if (!found) return refuse(common, found.error());
    account = *found;
  }
  const auto holds = (*book)->holds(account);
  if (!holds) return refuse(common, holds.error());
  Names names = (*book)->names();
  if (arguments.as_sums) {
    print_held_sums(*holds, names, common.json, arguments.as_csv);
    return ExitCode::done;
  }
  Table table({{"hold"},
               {"account"},
               {"ledger"},
               {"amount", Align::right},
               {"placed"},
               {arguments.as_csv ? "remaining_seconds" : "remaining", Align::right}},
              common.json, arguments.as_csv);
  for (const HoldInfo& hold : *holds)
    if (!table.add(hold_json(hold, names, common.json || arguments.as_csv))) break;
  table.finish();
  return ExitCode::done;
}

ExitCode expire_holds(const HoldArguments& arguments, const Common& common) {
  auto writer = open_writer(arguments.book, common, arguments.level.timeout);
  if (!writer) return refuse(common, writer.error());
  const Book& book = writer->book;
  const Until required = arguments.level.required();
  if (auto available = check_level(arguments.book, common.directory, required.level); !available)
    return refuse(common, available.error());
  const LevelWait wait(book, arguments.book, common.directory, arguments.level);
  const auto count = writer->session.expire_holds();
  if (!count) return refuse(common, count.error());
  const Position position = book.position();
  if (required.level != Level::memory)
    if (auto reached = book.wait(position, required.level, required.timeout); !reached)
      return refuse(common, reached.error());
  const auto level = wait.finish(book, position);
  if (!level) return refuse(common, level.error());
  print_object({{"expired", *count}, {"level", *level}}, common.json);
  return ExitCode::done;
}

}  // namespace

void add_hold_commands(Menu& menu) {
  auto arguments = std::make_shared<HoldArguments>();
  CLI::App& group = menu.group("hold", "Place, capture, void and list holds");
  const auto add_on_hold = [&](const CommandText& text, auto run) -> CLI::App& {
    CLI::App& command = add_with_book(menu, group, text, arguments, run);
    add_payment_id(command, "HOLD", arguments->related, "ID of the hold")->required();
    return command;
  };
  CLI::App& place = add_with_book(menu, group, kPlaceHoldText, arguments, place_hold);
  add_id(place, "--debit", arguments->account, "Account on which to place the hold")->required();
  add_amount(place, "--amount", arguments->amount,
             "Amount to hold, which is the most that can be captured")
      ->required();
  place.add_option("--ledger", arguments->ledger, "Fail unless the account is in this ledger")
      ->type_name("LEDGER");
  place
      .add_option("--ttl", arguments->ttl,
                  "Time until the hold expires, such as 30m, 7d or forever")
      ->type_name("TIME")
      ->required();
  add_payment_options(place, *arguments);
  CLI::App& capture = add_on_hold(kCaptureText, capture_hold);
  add_side(capture, "--credit", arguments->credits, "Account that receives the money")->required();
  add_amount(capture, "--amount", arguments->amount, "Amount to capture (default: the whole hold)");
  add_payment_options(capture, *arguments);
  add_level_options(add_on_hold(kVoidText, void_hold), *arguments);
  add_on_hold(kShowHoldText, show_hold);
  CLI::App& list = add_with_book(menu, group, kListHoldsText, arguments, list_holds);
  add_id(list, "--account", arguments->account, "List only the holds on this account");
  list.add_flag("--sum", arguments->as_sums,
                "Print the number of holds and their total for each ledger");
  add_csv(list, arguments->as_csv);
  add_level_options(add_with_book(menu, group, kExpireText, arguments, expire_holds), *arguments);
}

}  // namespace casbook::cli
