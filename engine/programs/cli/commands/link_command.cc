// payment link: several requests in one commit.
#include <deque>

#include "base/error.h"
#include "base/quote.h"
#include "cli/commands/paying.h"
#include "cli/mistyped.h"
#include "files/formats/csv.h"

namespace casbook::cli {

namespace {

constexpr CommandText kLinkText{
    "link", "Make several payments atomically",
    "Either all of the payments are executed, or no payment is. You can link up to 32\n"
    "payments. They commit at one position, and each has its own ID and receipt. They\n"
    "are checked in order, so a payment can spend money that an earlier one credits.\n"
    "\n"
    "A step is one of the commands pay, refund, hold place, hold capture, hold change\n"
    "and hold void, with its options but without the book. Each step needs --id.\n"
    "\n"
    "To link payments in a file, use the column link_id. See casbook apply --help.\n"
    "\n"
    "Examples:\n"
    "  casbook payment link demo --pay s1,alice,shop,100 --pay s2,shop,fees,3,CZK,Commission\n"
    "  casbook payment link demo --step 'refund s1 --id s3 --amount 20' \\\n"
    "      --step 'hold place --id s4 --debit alice --amount 20 --ttl 1d'"};

struct LinkMember {
  bool is_row;  // from --pay, and otherwise from --step
  std::string text;
};

struct LinkArguments : PayArguments {
  std::vector<LinkMember> members;
};

Result<void> parse_link_row(const std::string& row, PayArguments& into) {
  files::CsvRecord record = files::split_line(row, ',');
  std::vector<std::string>& fields = record.fields;
  if (record.problem || fields.size() < 4 || fields.size() > 6 || fields[3].empty())
    return base::bad_argument("--pay: expected ID,DEBIT,CREDIT,AMOUNT[,LEDGER[,REFERENCE]], got " +
                              base::quoted(row));
  fields.resize(6);
  into.id = fields[0];
  into.debits = {fields[1]};
  into.credits = {fields[2]};
  into.amount = fields[3];
  into.ledger = fields[4];
  const auto all = service::request_fields();
  into.fields[&*std::ranges::find(all, &service::RequestText::reference,
                                  &service::RequestField::cell)] = fields[5];
  return {};
}

Result<const RequestForm*> parse_link_step(const std::string& step, PayArguments& into) {
  for (const RequestForm* form :
       {&kPayForm, &kRefundForm, &kPlaceForm, &kCaptureForm, &kChangeForm, &kVoidForm}) {
    const std::string command = std::string(form->command) + " ";
    if (!step.starts_with(command)) continue;
    CLI::App parser;
    parser.set_help_flag();
    form->add_options(parser, into);
    parser.get_option("--id")->required();
    const std::string options = step.substr(command.size());
    if (auto whole = expect_option_values(parser, CLI::detail::split_up(options)); !whole)
      return whole.error();
    try {
      parser.parse(options);
    } catch (const CLI::ParseError& error) {
      return base::bad_argument(error.what());
    }
    return form;
  }
  return base::bad_argument(
      "expected pay, refund, hold place, hold capture, hold change or hold void, and its options");
}

// `arguments` gets what the member says, and must outlive the draft.
Result<Draft> make_link_draft(const LinkMember& member, PayArguments& arguments,
                              client::CommandBook& book, std::span<const Draft> earlier) {
  if (member.is_row)
    if (auto parsed = parse_link_row(member.text, arguments); !parsed) return parsed.error();
  const auto form = member.is_row ? &kPayForm : parse_link_step(member.text, arguments);
  auto draft = form ? make_draft(**form, arguments, book, earlier) : form.error();
  if (draft || draft.error().code != Code::bad_argument) return draft;
  return base::bad_argument((member.is_row ? "--pay " : "--step ") + base::quoted(member.text) +
                            ": " + draft.error().detail);
}

ExitCode refuse_link(const Common& common, std::span<const Draft> drafts, Error error) {
  client::CommandBook& book = drafts.front().book;
  const auto index = std::exchange(error.payment, {});
  if (!index) return refuse_at_level(common, book, error);
  const Draft& refused = drafts[*index];
  print_error("the linked payments were refused because of payment " + refused.arguments.id);
  return refuse_draft(common, refused, error);
}

ExitCode pay_linked(const LinkArguments& arguments, const Common& common) {
  if (arguments.members.empty()) return refuse_usage(common, "--pay or --step is required");
  const auto guards = read_guards(arguments);
  if (!guards) return refuse(common, guards.error());
  const auto opened = open_book(arguments.book, common, client::Access::write, arguments.level);
  if (!opened) return refuse_unreached(common, opened.error());
  client::CommandBook& book = **opened;
  std::deque<PayArguments> parsed;
  std::vector<Draft> drafts;
  for (const LinkMember& member : arguments.members) {
    const auto draft = make_link_draft(member, parsed.emplace_back(), book, drafts);
    if (!draft)
      return refuse_payment(
          common, draft.error(),
          parsed.back().id.empty() ? Json::object() : Json{{"id", parsed.back().id}});
    drafts.push_back(*draft);
  }
  std::vector<service::NamedGuard>& first_guards = drafts.front().request.guards;
  first_guards.insert(first_guards.end(), guards->begin(), guards->end());
  if (auto guarded = guard_by_job(drafts.front(), arguments.is_unguarded); !guarded)
    return refuse(common, guarded.error());
  std::vector<service::NamedRequest> requests;
  requests.reserve(drafts.size());
  for (const Draft& draft : drafts) requests.push_back(draft.request);
  const auto receipts = book.submit(requests, true);
  if (!receipts) return refuse_link(common, drafts, receipts.error());
  for (size_t i = 0; i < drafts.size(); ++i) {
    drafts[i].request = requests[i];
    if (i > 0 && !common.json) print("\n");
    print_object(describe_receipt(drafts[i], (*receipts)[i], book.reached_level()), common.json);
  }
  return ExitCode::done;
}

// The members keep the order in which they are given, whichever option gives them.
CLI::Option* add_link_member(CLI::App& command, LinkArguments& arguments, bool is_row,
                             const char* purpose) {
  const auto store = [&arguments, is_row](const std::string& text) {
    arguments.members.push_back({is_row, text});
  };
  return command.add_option_function<std::string>(is_row ? "--pay" : "--step", store, purpose)
      ->trigger_on_parse();
}

}  // namespace

void add_link_command(Menu& menu, CLI::App& payment_group) {
  auto arguments = std::make_shared<LinkArguments>();
  CLI::App& command = add_with_book(menu, payment_group, kLinkText, arguments, pay_linked);
  add_link_member(command, *arguments, true,
                  "One payment as ID,DEBIT,CREDIT,AMOUNT[,LEDGER[,REFERENCE]]")
      ->type_name("ROW");
  add_link_member(command, *arguments, false, "One payment, refund or step of a hold, as a command")
      ->type_name("COMMAND");
  add_guard_options(command, *arguments);
  add_unguarded_flag(command, arguments->is_unguarded);
  add_level_options(command, arguments->level);
}

}  // namespace casbook::cli
