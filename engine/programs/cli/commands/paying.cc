#include "cli/commands/paying.h"

#include "base/error.h"
#include "base/quote.h"
#include "book/ids/retry_id.h"
#include "cli/payment_json.h"
#include "service/queries/payment_details.h"
#include "support/time_text.h"

namespace casbook::cli {

namespace {

std::string option_of(Side side) { return side == Side::debit ? "--debit" : "--credit"; }

// Returns the account that was the cause of a refusal, or "". A gateway names only its posting.
std::string find_refused_account(const Draft& draft, const Error& error) {
  const service::NamedRequest& request = draft.request;
  if (error.posting && *error.posting < request.postings.size())
    return request.postings[*error.posting].spelling;
  if (const Book* const local = draft.book.local())
    return error.account ? service::PaymentDescriber(*local).find_party(*error.account).id : "";
  if (!error.posting) return "";
  if (request.terms.kind != PaymentKind::refund) {
    const auto hold = draft.book.find_hold(request.terms.related);
    return hold ? hold->view.account : "";
  }
  // A refund has the postings of its original that moved money, with the sides exchanged.
  const auto original = draft.book.inspect({request.terms.related, request.original_at});
  if (!original) return "";
  uint32_t place = 0;
  for (const client::PostingView& posting : original->payment.view.postings)
    if (posting.amount != 0 && place++ == *error.posting) return posting.account;
  return "";
}

Json subject_of(const Draft& draft, const Error& error) {
  Json subject = {{"id", draft.arguments.id}};
  if (const std::string account = find_refused_account(draft, error); !account.empty())
    subject["account"] = account;
  return subject;
}

// Without --ledger, an account that cannot be seen is assumed to be in the ledger of the first
// posting. A gateway checks that. In this host's book it can only be for a retry, because no
// payment with an account of another group is executed here.
Result<LedgerInfo> find_posting_ledger(const Draft& draft, const AccountId& id,
                                       const Result<Account>& found) {
  client::CommandBook& book = draft.book;
  if (!draft.ledger.empty()) return book.find_ledger(draft.ledger);
  if (found) return book.find_ledger_of(id);
  if (!book.may_exist_unseen(id)) return found.error();
  if (!draft.request.postings.empty()) return book.find_ledger(draft.request.postings[0].ledger);
  Error error = found.error();
  if (error.code == Code::no_permission) error.detail += ". To pay without it, pass --ledger";
  return error;
}

Error name_ledgers(const Draft& draft, Error error) {
  if (error.code != Code::ledger_mismatch || draft.ledger.empty() || !error.posting) return error;
  error.detail = "the amount is in " + draft.ledger;
  if (draft.ledger != draft.arguments.ledger) error.detail += ", the ledger of the other account";
  if (const auto id = AccountId::parse(find_refused_account(draft, error)))
    if (const auto own = draft.book.find_ledger_of(*id))
      error.detail += ", but this account is in " + own->name;
  return error;
}

// A conflict is not certain if the scale of an amount was assumed, and could have been another.
Error soften_conflict(const Draft& draft, Error error) {
  if (error.code != Code::payment_conflict || !draft.ledger.empty() ||
      draft.request.terms.kind == PaymentKind::capture || !draft.book.local() ||
      has_one_scale(draft.book))
    return error;
  for (const service::NamedPosting& posting : draft.request.postings)
    if (!draft.book.find_account(posting.account))
      return base::error_of(Code::slot_moved,
                            "the ledger of " + base::quoted(posting.spelling) +
                                " is not known in this group. Send the retry to a gateway");
  return error;
}

std::optional<AccountId> find_named_payer(const PayArguments& arguments) {
  std::string name = arguments.debits.empty() ? arguments.payer : arguments.debits[0];
  if (!arguments.debits.empty() && arguments.amount.empty()) name = name.substr(0, name.rfind('='));
  const auto id = AccountId::parse(name);
  return id ? std::optional(*id) : std::nullopt;
}

Result<Draft> complete_draft(const RequestForm& form, Draft draft) {
  if (auto completed = form.complete(draft); !completed) return completed.error();
  if (draft.request.postings.empty() && !draft.arguments.payer.empty())
    draft.request.account = account_id(draft.arguments.payer);
  if (const AccountId* const payer = draft.request.find_payer())
    draft.book.name_payer(draft.request.id(), *payer);
  return draft;
}

// Returns the postings of the request, with the balances that its record shows.
Json describe_postings(const Draft& draft, const client::Paid& receipt,
                       const service::PaymentDetails& made) {
  Json list = Json::array();
  for (const service::NamedPosting& named : draft.request.postings) {
    const auto ledger = draft.book.find_ledger(named.ledger);
    const uint32_t scale = ledger ? ledger->scale : 0;
    const auto units = draft.request.parse_units(service::decimal_of(named.amount), scale);
    client::PostingView posting{named.side, named.account.value.text(), named.ledger, scale,
                                receipt.moved.value_or(units ? *units : 0)};
    std::optional<Amount> available;
    for (size_t i = 0; i < made.postings.size(); ++i) {
      const auto id = AccountId::parse(made.view.postings[i].account);
      if (!id || *id != named.account) continue;
      posting.account = made.view.postings[i].account;
      available = made.postings[i].available;
    }
    list.push_back(posting_json(posting, available));
  }
  return list;
}

}  // namespace

bool has_one_scale(client::CommandBook& book) {
  const std::vector<LedgerInfo> ledgers = book.ledgers();
  return !ledgers.empty() &&
         std::ranges::count(ledgers, ledgers[0].scale, &LedgerInfo::scale) == std::ssize(ledgers);
}

ExitCode refuse_at_level(const Common& common, client::CommandBook& book, const Error& error,
                         Json subject) {
  const bool is_judged = exit_code_of(error.code) == ExitCode::refused && error.position != 0 &&
                         error.code != Code::undone;
  if (is_judged) subject["level"] = book.reached_level();
  const ExitCode code = refuse_payment(common, error, std::move(subject));
  const bool may_be_paid = code == ExitCode::environment && error.code != Code::no_permission;
  return may_be_paid ? ExitCode::outcome_unknown : code;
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

Result<std::vector<service::NamedGuard>> read_guards(const PayArguments& arguments) {
  if (arguments.leases.size() != arguments.tokens.size() ||
      arguments.leases.size() > kPaymentGuardsMax)
    return base::bad_argument("--lease: expected at most 4 leases, and one --token for each");
  std::vector<service::NamedGuard> guards;
  for (size_t i = 0; i < arguments.leases.size(); ++i) {
    if (arguments.leases[i].empty()) return base::bad_argument("--lease: expected a name");
    guards.push_back({arguments.leases[i], Position{arguments.tokens[i]}});
  }
  return guards;
}

void add_payment_options(CLI::App& command, PayArguments& arguments, PaymentKind kind) {
  add_payment_id(command, "--id", arguments.id, "Payment ID, which is the idempotency key")
      ->required();
  for (const service::RequestField& field : service::request_fields()) {
    if (!field.option || !field.is_of(kind)) continue;
    const auto store = [&](const std::string& text) { arguments.fields[&field] = text; };
    if (field.cell)
      command.add_option_function<std::string>(field.option, store, field.help)
          ->type_name(field.value_name);
    else
      command.add_flag_callback(field.option, [store] { store(""); }, field.help);
  }
  command.get_option("--user-data")->excludes("--time");
  add_guard_options(command, arguments);
}

void add_payer_option(CLI::App& command, std::string& payer) {
  add_id(command, "--payer", payer,
         "Debited account, if several in a sharded deployment have used the ID");
}

void name_payer(client::CommandBook& book, const std::string& id, const std::string& payer) {
  if (!payer.empty()) book.name_payer(payment_id(id), account_id(payer));
}

CLI::Option* add_side(CLI::App& command, const char* name, std::vector<std::string>& postings,
                      const char* purpose) {
  // CLI11 would split "[a,b]" for a vector option, but that is a valid account ID.
  const auto store = [&postings](const CLI::results_t& all) {
    postings = all;
    return true;
  };
  return command.add_option(name, CLI::callback_t(store), purpose)
      ->type_name("ID[=AMOUNT]")
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
}

Result<void> Draft::post(Side side, const std::string& account, const std::string& amount) {
  const auto id = AccountId::parse(account);
  if (!id) return base::bad_argument(option_of(side) + ": " + id.error().detail);
  const auto found = book.find_account(*id);
  if (!found && !client::is_missing_or_hidden(found.error())) return found.error();
  const auto posted_in = find_posting_ledger(*this, *id, found);
  if (!posted_in) return posted_in.error();
  if (const auto units = request.parse_units(amount, posted_in->scale); !units)
    return units.error();
  request.ledger = posted_in->name;
  return request.post(side, option_of(side), account, amount);
}

Result<void> Draft::post_all(const std::string& amount) {
  const bool has_amount = !amount.empty();
  // One amount has one ledger. If neither account is found, post() reports that.
  if (has_amount && ledger.empty() && !arguments.debits.empty() && !arguments.credits.empty())
    for (const std::string& name : {arguments.debits[0], arguments.credits[0]})
      if (const auto id = AccountId::parse(name); id && ledger.empty())
        if (const auto found = book.find_ledger_of(*id)) ledger = found->name;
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
  // The same account on both sides is a typing mistake, unless each posting has its own amount.
  if (has_amount && request.postings.size() == 2 &&
      request.postings[0].account == request.postings[1].account)
    return base::bad_argument(
        "credit account: expected a different account from the debit account, got " +
        base::quoted(request.postings[1].spelling) + " for both");
  return {};
}

Result<void> Draft::take_amount(const Result<std::string>& in_ledger) {
  if (!in_ledger) return in_ledger.error();
  if (const auto known = book.find_ledger(*in_ledger); !known)
    return base::error_of(Code::ledger_mismatch, "--ledger: " + base::cause_of(known.error()));
  request.ledger = *in_ledger;
  request.amount = arguments.amount;
  return {};
}

ExitCode refuse_draft(const Common& common, const Draft& draft, const Error& error) {
  client::CommandBook& book = draft.book;
  if (draft.is_amount_guessed && error.code == Code::payment_conflict)
    return refuse_payment(
        common,
        base::error_of(Code::past_missing,
                       "this ID was used before, and the record with its amount is "
                       "unavailable. Retry with the --amount of the first attempt"),
        subject_of(draft, error));
  Json subject = subject_of(draft, error);
  if (error.is_recorded() && error.replayed) {
    const auto retry = book.lookup(book::make_retry_id(draft.request.id()));
    if (retry.is_unknown()) return refuse_at_level(common, book, retry.error(), subject);
    if (retry.is_found() && retry->executed) subject["paid_as"] = retry->id.value.text();
  }
  return refuse_at_level(common, book, name_ledgers(draft, soften_conflict(draft, error)), subject);
}

Result<Draft> make_draft(const RequestForm& form, const PayArguments& arguments,
                         client::CommandBook& book, std::span<const Draft> earlier) {
  PaymentId id;
  if (auto parsed = parse_id("payment id", arguments.id, id); !parsed) return parsed.error();
  Draft draft{arguments, book, service::NamedRequest(form.kind, id)};
  service::RequestText text{.related_id = arguments.related};
  for (const auto& [field, value] : arguments.fields) {
    if (field->cell) text.*field->cell = value;
    // An empty position must not choose another payment.
    if (!field->cell || !field->column)
      if (auto parsed = field->parse(draft.request, value); !parsed) return parsed.error();
  }
  if (auto parsed = service::parse_fields(text, draft.request); !parsed) return parsed.error();
  const auto guards = read_guards(arguments);
  if (!guards) return guards.error();
  draft.request.guards = *guards;
  draft.follows_step_of_its_hold = std::ranges::any_of(earlier, [&](const Draft& other) {
    return other.request.terms.related == draft.request.terms.related;
  });
  for (const std::string& own : {arguments.id, arguments.related})
    name_payer(book, own, arguments.payer);
  const auto complete = [&] { return complete_draft(form, draft); };
  service::NamedRequest outline = draft.request;
  outline.account = find_named_payer(arguments);
  return book.make_final({&outline, 1}, complete(), complete);
}

Result<void> guard_by_job(Draft& draft, bool is_unguarded) {
  auto guards = add_job_guards(draft.request.guards, draft.book, is_unguarded);
  if (!guards) return guards.error();
  draft.request.guards = std::move(*guards);
  return {};
}

// The payment is made, so a record that cannot be read only leaves out some fields.
Json describe_receipt(const Draft& draft, const client::Paid& receipt, const std::string& level) {
  const service::NamedRequest& request = draft.request;
  const auto found =
      draft.book.inspect({.id = request.id(), .is_recent = !request.postings.empty()});
  const service::PaymentDetails made = found ? found->payment : service::PaymentDetails{};
  Json object = {
      {"id", request.id().value.text()},      {"outcome", "executed"},
      {"replayed", receipt.replayed},         {"position", std::to_string(receipt.position.value)},
      {"time", format_time(receipt.time_ms)}, {"level", level}};
  if (!request.payment.reference().empty()) object["reference"] = request.payment.reference();
  if (request.is_balancing()) {
    object["amount"] = receipt.moved ? Json(format_amount(*receipt.moved, receipt.scale)) : Json();
    if (!receipt.moved) return object;
  }
  object["postings"] =
      request.postings.empty() ? postings_json(made) : describe_postings(draft, receipt, made);
  if (request.terms.kind != PaymentKind::payment)
    object["kind"] = payment_kind_name(request.terms.kind);
  if (!draft.arguments.related.empty()) object["related"] = draft.arguments.related;
  if (!request.is_balancing()) add_terms(made, object);
  return object;
}

ExitCode run_payment(const RequestForm& form, const PayArguments& arguments, const Common& common) {
  const auto opened = open_book(arguments.book, common, client::Access::write, arguments.level);
  if (!opened && opened.error().code == Code::level_unavailable)
    return refuse_unreached(common, opened.error(), {{"id", arguments.id}});
  if (!opened) return refuse_unreached(common, opened.error());
  client::CommandBook& book = **opened;
  auto draft = make_draft(form, arguments, book);
  if (!draft)
    return refuse_payment(
        common, draft.error(),
        draft.error().code == Code::bad_argument ? Json{{"id", arguments.id}} : Json::object());
  if (auto guarded = guard_by_job(*draft, arguments.is_unguarded); !guarded)
    return refuse(common, guarded.error());
  const auto receipt = book.submit({&draft->request, 1}, false);
  if (draft->request.account) book.name_payer(draft->request.id(), *draft->request.account);
  if (!receipt) return refuse_draft(common, *draft, receipt.error());
  print_object(describe_receipt(*draft, receipt->front(), book.reached_level()), common.json);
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
  add_unguarded_flag(command, arguments->is_unguarded);
  add_level_options(command, arguments->level);
}

}  // namespace casbook::cli
