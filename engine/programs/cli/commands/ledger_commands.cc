// ledger open, list.
#include "base/error.h"
#include "base/limits.h"
#include "cli/answers.h"
#include "cli/arguments.h"
#include "cli/open_book.h"

namespace casbook::cli {

namespace {

constexpr CommandText kLedgerOpenText{
    "open", "Open a ledger for one currency or unit",
    "The scale is the number of decimal places, and cannot be changed later. It also\n"
    "determines the largest amount and balance: 92233720368547758.07 at scale 2, and\n"
    "about 9.22 at scale 18. Opening a ledger again with the same scale changes\n"
    "nothing.\n"
    "\n"
    "Examples:\n"
    "  casbook ledger open demo CZK --scale 2\n"
    "  casbook ledger open demo ETH --scale 9 --largest 1000000"};

constexpr CommandText kLedgerListText{"list", "List the ledgers of a book",
                                      "Example:\n"
                                      "  casbook ledger list demo"};

struct LedgerArguments {
  std::string book, ledger, largest;
  uint64_t scale = 0;
  service::LevelOptions level;
};

Json ledger_json(const LedgerInfo& ledger) {
  return {{"ledger", ledger.name},
          {"scale", ledger.scale},
          {"largest", format_amount(INT64_MAX, ledger.scale)}};
}

Result<void> expect_room_for(const std::string& largest, uint32_t scale) {
  if (largest.empty() || scale > kScaleMax) return {};
  const auto amount = parse_amount(largest, scale);
  if (amount) return {};
  std::string why = "--largest: " + amount.error().detail + " at --scale " + std::to_string(scale);
  while (scale-- > 0)
    if (parse_amount(largest, scale))
      return base::bad_argument(why + ". It would fit with --scale " + std::to_string(scale));
  return base::bad_argument(std::move(why));
}

ExitCode open_ledger(const LedgerArguments& arguments, const Common& common) {
  const auto scale = static_cast<uint32_t>(std::min<uint64_t>(arguments.scale, UINT32_MAX));
  if (auto fits = expect_room_for(arguments.largest, scale); !fits)
    return refuse(common, fits.error());
  const auto book = open_book(arguments.book, common, client::Access::write, arguments.level);
  if (!book) return refuse(common, book.error());
  auto ledger = (*book)->change(client::OpenLedger{arguments.ledger, scale}, nullptr);
  if (!ledger) return refuse_about(common, ledger.error(), "ledger", arguments.ledger);
  Json object = ledger_json({.name = arguments.ledger, .scale = scale});
  object["level"] = (*book)->reached_level();
  print_object(object, common.json);
  return ExitCode::done;
}

ExitCode list_ledgers(const LedgerArguments& arguments, const Common& common) {
  const auto book = open_book(arguments.book, common, client::Access::read, arguments.level);
  if (!book) return refuse(common, book.error());
  const std::vector<LedgerInfo> ledgers = (*book)->ledgers();
  if (auto reached = (*book)->await_reads(); !reached) return refuse(common, reached.error());
  Table table({{"ledger"}, {"scale", Align::right}, {"largest", Align::right}}, common.json);
  for (const LedgerInfo& ledger : ledgers) table.add(ledger_json(ledger));
  table.finish();
  return ExitCode::done;
}

}  // namespace

void add_ledger_commands(Menu& menu) {
  auto arguments = std::make_shared<LedgerArguments>();
  CLI::App& group = menu.group("ledger", "Open and list ledgers, one for each currency or unit");
  CLI::App& open = add_with_book(menu, group, kLedgerOpenText, arguments, open_ledger);
  open.add_option("LEDGER", arguments->ledger, "Name of the ledger, 1 to 16 bytes")
      ->required()
      ->type_name("");
  add_whole_number(open, "--scale", arguments->scale,
                   "Number of decimal places in an amount, 0 to 18")
      ->required();
  add_amount(open, "--largest", arguments->largest,
             "Fail if a balance of this size would not fit at this scale");
  add_level_options(open, arguments->level);
  add_level_options(add_with_book(menu, group, kLedgerListText, arguments, list_ledgers),
                    arguments->level);
}

}  // namespace casbook::cli
