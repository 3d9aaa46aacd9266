#include "cli/commands/paying.h"

#include <charconv>

#include "base/assert.h"
#include "base/error.h"
#include "base/quote.h"
#include "cli/payment_json.h"
#include "shared/balancing_text.h"

namespace casbook::cli {

namespace {

std::string option_of(Side side) { return side == Side::debit ? "--debit" : "--credit"; }

// Returns the payment id, and the account that was the cause.
Json subject_of(const Draft& draft, const Error& error) {
  Json subject = {{"id", draft.arguments.id}};
  if (error.posting && *error.posting < draft.accounts.size())
    subject["account"] = draft.accounts[*error.posting];
  else if (error.account)
    subject["account"] = draft.book.names().of(*error.account).id;
  return subject;
}

Error ask_for_ledger(Error error) {
  if (error.code == Code::no_permission) error.detail += ". To pay without it, pass --ledger";
  return error;
}

// Without --ledger, an account that cannot be seen is assumed to be in the ledger of the first
// posting. A gateway checks that. In this host's book it can only be for a retry, because no
// payment with an account of another group is executed here.
Result<LedgerInfo> find_posting_ledger(const Draft& draft, const AccountId& id,
                                       const Result<Account>& found) {
  BookClient& book = draft.book;
  if (!draft.ledger.empty()) return book.find_ledger(draft.ledger);
  if (found) return book.find_ledger(book.names().of(*found).ledger);
  const Payment& payment = draft.request.payment;
  if (!book.may_exist_unseen(id)) return found.error();
  if (payment.posting_count() == 0) return ask_for_ledger(found.error());
  return book.find_ledger(book.names().of(payment.postings()[0].account).ledger);
}

// The library says "20000 minor units are left", but the command takes amounts with decimals.
Error show_rest_in_decimals(BookClient& book, Error error) {
  Amount left = 0;
  const char* const end = error.detail.data() + error.detail.size();
  const char* const rest = std::from_chars(error.detail.data(), end, left).ptr;
  if (std::string_view(rest, end) != " minor units are left") return error;
  if (left == 0) {
    error.detail = "nothing is left";
  } else if (error.account) {
    const auto account = book.names().of(*error.account);
    error.detail = format_amount(left, account.scale) + " " + account.ledger + " is left";
  }
  return error;
}

// Likewise for "8000 minor units are held", and "are captured".
Error show_hold_in_decimals(const Draft& draft, Error error) {
  Amount units = 0;
  const char* const end = error.detail.data() + error.detail.size();
  const std::string_view rest(std::from_chars(error.detail.data(), end, units).ptr, end);
  const bool is_held = rest == " minor units are held";
  if (!is_held && rest != " minor units are captured") return error;
  const auto hold = draft.book.hold(draft.request.related);
  if (!hold) return error;
  const auto account = draft.book.names().of(hold->account);
  error.detail = format_amount(units, account.scale) + " " + account.ledger +
                 (is_held ? " is held"
                          : " is captured already, and the amount must be greater. To release the "
                            "rest, void the hold");
  return error;
}

std::string name_guards(const Request& request) {
  std::string names;
  for (const NamedGuard& guard : request.guards)
    names += (names.empty() ? "lease " : " or lease ") + base::quoted(guard.lease) + ", token " +
             std::to_string(guard.token.value);
  return names;
}

// Names the lease, hold or refunded payment that is the cause, or the ledgers that do not match.
Error name_cause(const Draft& draft, Error error) {
  if (error.code == Code::lease_missing || error.code == Code::lease_superseded)
    error.detail = name_guards(draft.request);
  if (error.code == Code::hold_ended || error.code == Code::hold_exceeded)
    return name_in_detail(show_hold_in_decimals(draft, error), "hold", draft.arguments.related);
  if (error.code == Code::refund_exceeded)
    return name_in_detail(show_rest_in_decimals(draft.book, error), "payment",
                          draft.arguments.related);
  if (error.code != Code::ledger_mismatch || draft.ledger.empty()) return error;
  error.detail = "the amount is in " + draft.ledger;
  if (draft.ledger != draft.arguments.ledger) error.detail += ", the ledger of the other account";
  if (error.account)
    error.detail += ", but this account is in " + draft.book.names().of(*error.account).ledger;
  return error;
}

// A conflict is not certain if the scale of an amount was assumed, and could have been another.
Error soften_conflict(const Draft& draft, Error error) {
  const std::vector<AbsentAccount>& absent = draft.request.absent;
  if (error.code != Code::payment_conflict || absent.empty() || !draft.ledger.empty() ||
      draft.request.kind == PaymentKind::capture || !draft.book.local())
    return error;
  const auto is_of_same_scale = [&](const LedgerInfo& ledger) {
    return ledger.scale == absent[0].ledger.scale;
  };
  if (std::ranges::all_of(draft.book.ledgers(), is_of_same_scale)) return error;
  return base::error_of(Code::slot_moved,
                        "the ledger of " + base::quoted(absent[0].id.value.text()) +
                            " is not known in this group. Send the retry to a gateway");
}

}  // namespace

Error name_in_detail(Error error, const std::string& kind, const std::string& id) {
  const std::string name = base::quoted(id);
  if (error.detail.find(name) != std::string::npos) return error;
  error.detail = kind + " " + name + (error.detail.empty() ? "" : ": " + error.detail);
  return error;
}

ExitCode refuse_at_level(const Common& common, BookClient& book, const Error& error, Json subject) {
  const bool is_judged = exit_code_of(error.code) == ExitCode::refused && error.position != 0 &&
                         error.code != Code::undone;
  if (!is_judged) return refuse(common, error, std::move(subject));
  const auto level = book.finish_level({error.position});
  if (!level) return refuse(common, level.error(), std::move(subject));
  subject["level"] = *level;
  return refuse(common, error, std::move(subject));
}

void add_guard_options(CLI::App& command, PayArguments& arguments) {
  CLI::Option* lease = add_side(command, "--lease", arguments.leases,
                                "Pay only if --token is the current token of this lease (up to 4)")
                           ->type_name("NAME");
  CLI::Option* token = add_whole_numbers(command, "--token", arguments.tokens,
                                         "Fencing token of the lease, once for each --lease");
  token->type_name("TOKEN")->needs(lease);
  lease->needs(token);
}

Result<std::vector<NamedGuard>> read_guards(const PayArguments& arguments) {
  if (arguments.leases.size() != arguments.tokens.size() ||
      arguments.leases.size() > kPaymentGuardsMax)
    return base::bad_argument("--lease: expected at most 4 leases, and one --token for each");
  std::vector<NamedGuard> guards;
  for (size_t i = 0; i < arguments.leases.size(); ++i) {
    if (arguments.leases[i].empty()) return base::bad_argument("--lease: expected a name");
    guards.push_back({arguments.leases[i], {arguments.tokens[i]}});
  }
  return guards;
}

void add_payment_options(CLI::App& command, PayArguments& arguments) {
  add_payment_id(command, "--id", arguments.id, "Payment ID, which is the idempotency key")
      ->required();
  command
      .add_option("--code", arguments.code, "Your own category number, stored for reconciliation")
      ->type_name("N");
  command
      .add_option("--time", arguments.time, "Time of the order, which must be the same in a retry")
      ->type_name("TIME");
  command
      .add_option("--user-data", arguments.user_data,
                  "Two whole numbers such as 7_0, stored for reconciliation")
      ->type_name("LOW_HIGH")
      ->excludes("--time");
  command.add_option("--reference", arguments.reference, "Remittance text, up to 140 bytes")
      ->type_name("TEXT");
  add_guard_options(command, arguments);
}

CLI::Option* add_side(CLI::App& command, const char* name, std::vector<std::string>& postings,
                      const char* purpose) {
  // Not as a vector, of which CLI11 takes "[a,b]" apart: that is an account's id.
  const auto store = [&postings](const CLI::results_t& all) {
    postings = all;
    return true;
  };
  return command.add_option(name, CLI::callback_t(store), purpose)
      ->type_name("ID[=AMOUNT]")
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
}

Result<std::string> find_ledger_of(BookClient& book, std::span<const std::string> accounts) {
  CASBOOK_ASSERT(!accounts.empty());
  std::optional<Error> first_error;
  for (const std::string& text : accounts) {
    const auto id = AccountId::parse(text);
    if (!id) return id.error();
    const auto account = book.find_account(*id);
    if (account) return book.names().of(*account).ledger;
    if (auto answered = book.check_answered(); !answered) return answered.error();
    if (!first_error) first_error = account.error();
  }
  return *first_error;
}

Result<void> Draft::post(Side side, const std::string& account, const std::string& amount) {
  const auto id = AccountId::parse(account);
  if (!id) return base::bad_argument(option_of(side) + ": " + id.error().detail);
  const auto found = book.find_account(*id);
  if (!found && !is_missing_or_hidden(found.error())) return found.error();
  const auto posted_in = find_posting_ledger(*this, *id, found);
  if (!posted_in) return posted_in.error();
  const auto parse = request.balanced == BalancedSide::none ? parse_amount : parse_maximum;
  const auto units = parse(amount, posted_in->scale);
  if (!units) return units.error();
  request.post(*id, found, *posted_in, side, *units);
  accounts.push_back(account);
  return {};
}

Result<void> Draft::post_all(const std::string& amount) {
  const bool has_amount = !amount.empty();
  // One amount has one ledger. If neither account is found, post() reports that.
  if (has_amount && ledger.empty() && !arguments.debits.empty() && !arguments.credits.empty())
    if (const auto found =
            find_ledger_of(book, std::array{arguments.debits[0], arguments.credits[0]}))
      ledger = *found;
  if (auto answered = book.check_answered(); !answered) return answered;
  for (const Side side : {Side::debit, Side::credit}) {
    const auto& texts = side == Side::debit ? arguments.debits : arguments.credits;
    for (const std::string& text : texts) {
      const size_t sign = has_amount ? text.size() : text.rfind('=');
      if (sign == text.npos)
        return base::bad_argument(
            "--amount is required, unless each posting has its own amount: expected " +
            option_of(side) + " ACCOUNT=AMOUNT, got " + base::quoted(text));
      if (has_amount && texts.size() > 1)
        return base::bad_argument(option_of(side) +
                                  ": expected one account and --amount, or ACCOUNT=AMOUNT for each "
                                  "posting, got " +
                                  base::quoted(text));
      const std::string own = has_amount ? amount : text.substr(sign + 1);
      if (auto posted = post(side, text.substr(0, sign), own); !posted) return posted;
    }
  }
  // In this short form it is a typing mistake. With an amount for each posting it is accepted.
  if (has_amount && accounts.size() == 2 && account_id(accounts[0]) == account_id(accounts[1]))
    return base::bad_argument(
        "credit account: expected a different account from the debit account, got " +
        base::quoted(accounts[1]) + " for both");
  return {};
}

ExitCode refuse_draft(const Common& common, const Draft& draft, const Error& error) {
  BookClient& book = draft.book;
  if (draft.is_amount_guessed && error.code == Code::payment_conflict)
    return refuse(common,
                  base::error_of(Code::past_missing,
                                 "this ID was used before, and the record with its amount is "
                                 "unavailable. Retry with the --amount of the first attempt"),
                  subject_of(draft, error));
  return refuse_at_level(common, book,
                         book.explain_unwritable(name_cause(draft, soften_conflict(draft, error))),
                         subject_of(draft, error));
}

Result<Draft> make_draft(const RequestForm& form, const PayArguments& arguments, BookClient& book,
                         std::span<const Draft> earlier) {
  const auto order = parse_order_head({.payment_id = arguments.id,
                                       .code = arguments.code,
                                       .time = arguments.time,
                                       .reference = arguments.reference,
                                       .payment_kind = payment_kind_name(form.kind),
                                       .related_id = arguments.related,
                                       .hold_ttl = arguments.ttl,
                                       .user_data = arguments.user_data});
  if (!order) return order.error();
  const auto guards = read_guards(arguments);
  if (!guards) return guards.error();
  Draft draft{arguments, book, request_of(*order)};
  draft.request.related_at = arguments.related_at;
  draft.request.guards = *guards;
  draft.request.amount_ledger = arguments.ledger;
  draft.follows_step_of_its_hold = std::ranges::any_of(
      earlier, [&](const Draft& other) { return other.request.related == order->related; });
  if (auto completed = form.complete(draft); !completed)
    return book.explain_unwritable(completed.error());
  return draft;
}

Json describe_receipt(const Draft& draft, const Receipt& receipt, const std::string& level) {
  Request request = draft.request;
  Payment& payment = request.payment;
  const bool needs_record = payment.posting_count() == 0 || request.keeps_hold;
  const auto made = needs_record ? draft.book.find_at(payment.id(), {}) : Code::payment_missing;
  if (made && payment.posting_count() == 0)
    payment = book::with_postings(payment, postings_of(made->payment));
  Names names = draft.book.names();
  Json object = receipt_json(request, receipt, level, names);
  if (request.kind != PaymentKind::payment) object["kind"] = payment_kind_name(request.kind);
  if (!draft.arguments.related.empty()) object["related"] = draft.arguments.related;
  if (made) add_terms(made->payment, names, object);
  return object;
}

ExitCode run_payment(const RequestForm& form, const PayArguments& arguments, const Common& common) {
  const auto opened = open_book(arguments.book, common, Access::write, arguments.level);
  if (!opened) return refuse(common, opened.error());
  BookClient& book = **opened;
  const auto draft = make_draft(form, arguments, book);
  if (!draft) return refuse(common, draft.error());
  const auto receipt = book.send(draft->request);
  if (!receipt) return refuse_draft(common, *draft, receipt.error());
  const auto level = book.finish_level(receipt->position);
  if (!level) return refuse(common, level.error(), subject_of(*draft, level.error()));
  print_object(describe_receipt(*draft, *receipt, *level), common.json);
  return ExitCode::done;
}

void add_payment_command(Menu& menu, CLI::App& parent, const CommandText& text,
                         const RequestForm& form) {
  auto arguments = std::make_shared<PayArguments>();
  CLI::App& command = menu.command(parent, text, [arguments, &form](const Common& common) {
    return run_payment(form, *arguments, common);
  });
  add_book(command, arguments->book);
  form.add_options(command, *arguments);
  add_level_options(command, arguments->level);
}

}  // namespace casbook::cli
