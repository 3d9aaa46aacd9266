// The requests that place, capture, change and void a hold, from the options of their commands.
#include "base/error.h"
#include "cli/commands/paying.h"
#include "cli/hold_json.h"
#include "service/queries/payment_details.h"

namespace casbook::cli {

namespace {

// Returns the hold's account, and what a capture without an amount takes. For a retry, that is what
// the first attempt has found. The book may have dropped the hold by then.
Result<client::PostingView> find_held(Draft& draft, bool takes_all = false) {
  client::CommandBook& book = draft.book;
  const auto hold = book.find_hold(draft.request.terms.related);
  if (!hold && hold.error().code == Code::bad_argument) return hold.error();
  const auto earlier = book.lookup(draft.request.payment.id());
  if (earlier.is_unknown()) return earlier.error();
  const bool is_retry = earlier.is_found();
  const auto first = is_retry ? book.inspect({.id = draft.request.id(), .is_recent = true})
                              : Code::payment_missing;
  draft.is_amount_guessed = takes_all && is_retry && !(first && first->payment.has_record());
  if (first && service::restore_payment(first->payment).related == draft.request.terms.related) {
    const client::PaymentView& made = first->payment.view;
    if (const auto& step = first->payment.hold;
        step && !made.refusal && made.kind == PaymentKind::capture)
      return client::PostingView{Side::debit, step->account, step->ledger, step->scale,
                                 -step->held_change};
    if (made.kind != PaymentKind::refund && !made.postings.empty()) return made.postings[0];
  }
  if (hold) {
    const client::HoldView& view = hold->view;
    return client::PostingView{Side::debit, view.account, view.ledger, view.scale,
                               held_by(view) > 0 ? held_by(view) : view.amount};
  }
  if (!is_retry) return hold.error();
  const auto placed = book.inspect({draft.request.terms.related});
  if (api::Lookup(placed).is_unknown()) return placed.error();
  if (!placed || !placed->payment.has_record()) return hold.error();
  return placed->payment.view.postings[0];
}

// Puts the debit of the held account, which is the sum of the credits, before those.
Result<void> post_credits(Draft& draft, const client::PostingView& payer,
                          const std::string& amount) {
  draft.ledger = payer.ledger;
  if (auto posted = draft.post_all(amount); !posted) return posted;
  draft.ledger.clear();
  auto& postings = draft.request.postings;
  if (postings.size() == kPaymentPostingsMax)
    return base::bad_argument("--credit: expected at most 7 accounts");
  Sum total = 0;
  for (const service::NamedPosting& posting : postings)
    total += *parse_posted_amount(service::decimal_of(posting.amount), payer.scale);
  if (auto posted = draft.post(Side::debit, payer.account, format_sum(total, payer.scale)); !posted)
    return posted;
  std::rotate(postings.begin(), postings.end() - 1, postings.end());
  return {};
}

Result<void> complete_capture(Draft& draft) {
  const PayArguments& arguments = draft.arguments;
  if (!arguments.debits.empty()) return draft.post_all(arguments.amount);
  const bool takes_all =
      arguments.amount.empty() && arguments.credits[0].find('=') == std::string::npos;
  if (const std::string flags = service::format_flags(draft.request.terms);
      takes_all && !flags.empty())
    return base::bad_argument("--" + flags + ": expected --amount too");
  if (takes_all && draft.follows_step_of_its_hold)
    return base::bad_argument("--amount is required after another step of the same hold");
  const auto held = find_held(draft, takes_all);
  if (auto answered = draft.book.check_answered(); !answered) return answered;
  if (!held) return held.error();
  return post_credits(draft, *held,
                      takes_all ? format_amount(held->amount, held->scale) : arguments.amount);
}

Result<void> complete_change(Draft& draft) {
  const PayArguments& arguments = draft.arguments;
  if (arguments.amount.empty())
    return draft.request.terms.ttl.count() == 0
               ? base::bad_argument("expected --amount, --ttl or both")
               : Result<void>();
  if (!draft.ledger.empty()) return draft.take_amount(draft.ledger);
  const auto held = find_held(draft);
  if (auto answered = draft.book.check_answered(); !answered) return answered;
  return held ? draft.take_amount(held->ledger) : held.error();
}

Result<void> complete_placing(Draft& draft) {
  return draft.post(Side::debit, draft.arguments.debits.at(0), draft.arguments.amount);
}

Result<void> complete_void(Draft&) { return {}; }

void add_hold_argument(CLI::App& command, PayArguments& arguments) {
  add_payment_id(command, "HOLD", arguments.related, "ID of the hold")->required();
  add_payer_option(command, arguments.payer);
}

void add_place_options(CLI::App& command, PayArguments& arguments) {
  arguments.debits.resize(1);
  add_id(command, "--debit", arguments.debits[0], "Account on which to place the hold")->required();
  add_amount(command, "--amount", arguments.amount,
             "Amount to hold, which is the most that can be captured")
      ->required();
  command.add_option("--ledger", arguments.ledger, "Fail unless the account is in this ledger")
      ->type_name("LEDGER");
  add_payment_options(command, arguments, PaymentKind::hold);
  command.get_option("--ttl")->required();
}

void add_capture_options(CLI::App& command, PayArguments& arguments) {
  add_hold_argument(command, arguments);
  add_side(command, "--credit", arguments.credits, "Account that receives the money")->required();
  add_side(command, "--debit", arguments.debits,
           "Account to take money from (default: the hold's account)");
  add_amount(command, "--amount", arguments.amount,
             "Amount to capture (default: all that is held)");
  add_payment_options(command, arguments, PaymentKind::capture);
}

void add_change_options(CLI::App& command, PayArguments& arguments) {
  add_hold_argument(command, arguments);
  add_amount(command, "--amount", arguments.amount,
             "New amount, including what was captured already");
  command.add_option("--ledger", arguments.ledger, "Fail unless the hold is in this ledger")
      ->type_name("LEDGER");
  add_payment_options(command, arguments, PaymentKind::hold_change);
}

void add_void_options(CLI::App& command, PayArguments& arguments) {
  add_hold_argument(command, arguments);
  add_payment_options(command, arguments, PaymentKind::hold_void);
  CLI::Option* id = command.get_option("--id")->required(false);
  id->description("Payment ID for the void, which then fails if the hold has ended");
  for (const char* name : {"--code", "--time", "--user-data", "--reference", "--lease"})
    command.get_option(name)->needs(id);
}

}  // namespace

const RequestForm kPlaceForm{"hold place", PaymentKind::hold, add_place_options, complete_placing};
const RequestForm kCaptureForm{"hold capture", PaymentKind::capture, add_capture_options,
                               complete_capture};
const RequestForm kChangeForm{"hold change", PaymentKind::hold_change, add_change_options,
                              complete_change};
const RequestForm kVoidForm{"hold void", PaymentKind::hold_void, add_void_options, complete_void};

}  // namespace casbook::cli
