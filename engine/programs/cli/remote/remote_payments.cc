// The requests of RemoteBook that move money. Each must give the book the same content as a local
// Sender does: the postings in their order, code, user data, reference, related ID and TTL.
#include "base/assert.h"
#include "base/error.h"
#include "base/quote.h"
#include "book/posting_sums.h"
#include "cli/remote/remote_book.h"
#include "shared/balancing_text.h"

namespace casbook::cli {

namespace {

// Returns the word that begins such a member of a linked list.
std::string keyword_of(PaymentKind kind) {
  CASBOOK_ASSERT(kind != PaymentKind::hold_expiry && kind <= PaymentKind::hold_change);
  constexpr const char* kKeywords[] = {"PAYMENT", "CAPTURE", "REFUND",    "HOLD",
                                       "VOID",    "",        "CHANGEHOLD"};
  return kKeywords[static_cast<size_t>(kind)];
}

std::string command_of_kind(PaymentKind kind) {
  return kind == PaymentKind::payment ? "CASBOOK.PAY" : "CASBOOK." + keyword_of(kind);
}

void add_words(GatewayRequest& request, std::initializer_list<std::string> words) {
  request.words.insert(request.words.end(), words);
}

// Adds the words that follow the ID and the ledger.
void add_relation_words(const Request& request, GatewayRequest& into) {
  if (book::is_given(request.related)) add_words(into, {"OF", request.related.value.text()});
  if (request.related_at != Position{})
    add_words(into, {"POSITION", std::to_string(request.related_at.value)});
}

// The gateway begins a detail with the refused account, which the command names by itself.
void drop_account_from_detail(Error& error, Side side, const AccountId& id) {
  const std::string named =
      (side == Side::debit ? "debit account " : "credit account ") + base::quoted(id.value.text());
  if (!error.detail.starts_with(named)) return;
  const size_t colon = error.detail.find(": ", named.size());
  error.detail.erase(0, colon == std::string::npos ? colon : colon + 2);
}

// A reply that cannot be read may be the receipt of a payment.
template <class Read>
auto read_receipts(const Result<RespValue>& reply, Read read) {
  auto receipts = read_reply(reply, read);
  if (reply && !receipts) receipts = base::error_of(Code::outcome_unknown, receipts.error().detail);
  return receipts;
}

}  // namespace

Payment RemoteBook::name_accounts(const Request& request) {
  auto postings = request.payment.postings();
  for (const AbsentAccount& account : request.absent)
    postings[account.posting].account.index = directory_.handle_of(account.id).index;
  return book::with_postings(request.payment,
                             std::span(postings).first(request.payment.posting_count()));
}

// `ledger` is the one that applies to the next posting.
void RemoteBook::add_payment_words(const Request& request, std::string& ledger,
                                   GatewayRequest& into) {
  const Payment payment = name_accounts(request);
  for (const Posting& posting : std::span(payment.postings()).first(payment.posting_count())) {
    const LedgerInfo& in = directory_.ledger(posting.account.ledger);
    const AccountId& id = directory_.entry(posting.account).id;
    if (std::exchange(ledger, in.name) != in.name) add_words(into, {"LEDGER", in.name});
    add_words(into, {posting.side == Side::debit ? "DEBIT" : "CREDIT", id.value.text(),
                     format_amount(posting.amount, in.scale)});
    if (!into.slot && posting.side == Side::debit) into.slot = slot_of(id);
  }
  if (request.ttl.count() != 0)
    add_words(into, {"TTL", request.ttl == kHoldForever ? "forever"
                                                        : std::to_string(request.ttl.count())});
  if (payment.code() != 0) add_words(into, {"CODE", std::to_string(payment.code())});
  if (const auto [low, high] = payment.user_data(); low != 0 || high != 0)
    add_words(into, {"USERDATA", std::to_string(low), std::to_string(high)});
  if (!payment.reference().empty())
    add_words(into, {"REFERENCE", std::string(payment.reference())});
  for (const NamedGuard& guard : request.guards)
    add_words(into, {"GUARD", guard.lease, std::to_string(guard.token.value)});
}

Result<GatewayRequest> RemoteBook::make_void(const PaymentId& id) {
  if (!is_sharded_) return make_change({"CASBOOK.VOID", id.value.text()}, {});
  const auto held = hold(id);
  if (!held) return held.error();
  const AccountId& payer = directory_.entry(held->account).id;
  return make_change({"CASBOOK.VOID", id.value.text(), "ACCOUNT", payer.value.text()},
                     slot_of(payer));
}

// The book makes the postings. The gateway still wants a ledger, and in a sharded deployment an
// account, so they are taken from the original, or from the first attempt of this refund.
Result<RemoteBook::Anchor> RemoteBook::find_refund_anchor(const Request& request) {
  std::optional<Account> debited;
  const auto take = [&](const Result<lookup::FoundPayment>& found, Side side) {
    for (uint32_t i = 0; found && !debited && i < found->payment.posting_count; ++i)
      if (found->payment.postings[i].side == side)
        debited = directory_.party_of(found->payment, found->payment.postings[i].account);
  };
  if (is_sharded_ || (request.amount && ledgers_.size() > 1)) {
    const auto original = find_at(request.related, request.related_at);
    take(original, Side::credit);
    if (!debited) take(find_in_window(request.payment.id()), Side::debit);
    if (auto answered = check_answered(); !answered) return answered.error();
    if (is_sharded_ && !original && !debited) return original.error();
  }
  if (debited && is_sharded_ && directory_.is_transit(*debited))
    return base::bad_argument(
        "the record of this payment across groups does not name its payee, as under release 0.2. "
        "Return the money with casbook pay");
  // The gateway refuses an amount that is not in the ledger of the original.
  const auto ledger = debited                          ? Result(directory_.ledger(debited->ledger))
                      : !request.amount_ledger.empty() ? find_ledger(request.amount_ledger)
                      : !ledgers_.empty()              ? Result(ledgers_.front())
                                                       : Result<LedgerInfo>(Code::ledger_missing);
  if (!ledger) return ledger.error();
  return Anchor{*ledger, is_sharded_ ? debited : std::nullopt};
}

// The same for the change or void of a hold.
Result<RemoteBook::Anchor> RemoteBook::find_hold_anchor(const Request& request) {
  if (ledgers_.empty()) return Code::ledger_missing;
  const auto ledger =
      request.amount_ledger.empty() ? Result(ledgers_.front()) : find_ledger(request.amount_ledger);
  if (!ledger) return ledger.error();
  if (!is_sharded_) return Anchor{*ledger};
  const auto held = hold(request.related);
  if (held) return Anchor{*ledger, held->account};
  const auto first = find_in_window(request.payment.id());
  if (api::Lookup(first).is_unknown()) return first.error();
  if (!first || !first->payment.record_held) return held.error();
  return Anchor{*ledger, first->payment.postings[0].account};
}

Result<RemoteBook::Anchor> RemoteBook::find_anchor(const Request& request) {
  if (request.payment.posting_count() > kPaymentPostingsMax)
    return base::bad_argument("postings: expected 2 to 8");
  if (request.payment.posting_count() != 0)
    return Anchor{directory_.ledger(request.payment.postings()[0].account.ledger)};
  return request.kind == PaymentKind::refund ? find_refund_anchor(request)
                                             : find_hold_anchor(request);
}

// These words follow the postings, so that the first account stands where cluster clients expect
// it.
void RemoteBook::add_terms_words(const Request& request, const Anchor& anchor,
                                 GatewayRequest& into) {
  if (request.amount)
    add_words(into, {"AMOUNT", format_amount(*request.amount, anchor.ledger.scale)});
  if (request.keeps_hold) add_words(into, {"PARTIAL"});
  if (request.balanced != BalancedSide::none)
    add_words(into, {"BALANCING", balanced_side_name(request.balanced)});
  if (request.closes_account) add_words(into, {"CLOSE"});
  if (!anchor.account) return;
  const AccountId& id = directory_.entry(*anchor.account).id;
  add_words(into, {"ACCOUNT", id.value.text()});
  if (!into.slot) into.slot = slot_of(id);
}

Result<GatewayRequest> RemoteBook::make_step(std::span<const Request> requests) {
  CASBOOK_ASSERT(!requests.empty());
  if (!requests.front().has_own_id()) return make_void(requests.front().payment.id());
  const bool is_list = requests.size() > 1;
  GatewayRequest made;
  std::string ledger;
  for (const Request& request : requests) {
    const auto anchor = find_anchor(request);
    if (!anchor)
      return is_list ? at_member(anchor.error(), &request - requests.data()) : anchor.error();
    const std::string id = request.payment.id().value.text();
    if (made.words.empty()) {
      ledger = anchor->ledger.name;
      made.words = {command_of_kind(request.kind), id};
      if (is_list) made.words = {"CASBOOK.PAYLINKED"};
      if (is_list || request.kind != PaymentKind::hold_void) made.words.push_back(ledger);
    }
    if (is_list) add_words(made, {keyword_of(request.kind), id});
    add_relation_words(request, made);
    if (request.payment.posting_count() == 0 &&
        std::exchange(ledger, anchor->ledger.name) != anchor->ledger.name)
      add_words(made, {"LEDGER", ledger});
    add_payment_words(request, ledger, made);
    add_terms_words(request, *anchor, made);
  }
  return make_change(std::move(made.words), made.slot);
}

Receipt RemoteBook::read_receipt(const ReplyPart& reply, const Request& request) {
  if (!level_.is_given()) reached_level_ = reply["level"].text(16);
  Receipt receipt{reply["position"].position(), reply["time_ms"].time_ms(),
                  reply["replayed"].flag()};
  if (request.balanced == BalancedSide::none || reply["amount"].is_nil()) return receipt;
  const uint32_t ledger = request.payment.postings()[0].account.ledger;
  receipt.moved = reply["amount"].amount(directory_.ledger(ledger).scale);
  return receipt;
}

void RemoteBook::read_balances(const ReplyPart& balances, std::span<const Posting> postings,
                               Receipt& into) {
  into.balances_known = !balances.is_nil() && !postings.empty();
  if (!into.balances_known) return;
  into.balance_count = static_cast<uint32_t>(postings.size());
  for (size_t i = 0; i < postings.size(); ++i) {
    const Account account = postings[i].account;
    const std::string id = directory_.entry(account).id.value.text();
    if (balances.has(id))
      into.available[i] = balances[id].amount(directory_.ledger(account.ledger).scale);
    else
      directory_.hide_balance(account);
  }
}

Error RemoteBook::explain_refusal(Error error, std::span<const Request> requests) {
  if (error.payment >= requests.size()) error.payment.reset();
  const Request& request = requests[error.payment.value_or(0)];
  if (request.payment.posting_count() > kPaymentPostingsMax) return error;
  const Payment payment = name_accounts(request);
  if (error.posting && *error.posting < payment.posting_count()) {
    const Posting& posting = payment.postings()[*error.posting];
    drop_account_from_detail(error, posting.side, directory_.entry(posting.account).id);
    if (directory_.entry(posting.account).ledger != Account{}.ledger)
      error.account = posting.account;
  } else if (error.posting && payment.posting_count() != 0) {
    error.posting.reset();
  }
  return conflicts_.explain(std::move(error), payment,
                            [this](const PaymentId& id) { return find_in_window(id); });
}

// An error has only the position of a recorded refusal. The rest is a courtesy, which may fail.
void RemoteBook::date_refusal(Error& error, const PaymentId& id) {
  if (!error.recorded && error.code != Code::payment_conflict) return;
  const auto first = lookup(id);
  if (!first.is_found() || (error.recorded && first->position.value != error.position)) return;
  error.position = first->position.value;
  error.time_ms = first->time_ms;
}

Result<std::vector<Receipt>> RemoteBook::send_with_balances(std::span<const Request> requests) {
  auto step = make_step(requests);
  if (!step) return step.error();
  step->words.emplace_back("BALANCES");
  const auto reply = client_.call(*step);
  if (!reply) {
    Error error = explain_refusal(reply.error(), requests);
    const Request& refused = requests[error.payment.value_or(0)];
    date_refusal(error, refused.payment.id());
    if (refused.payment.posting_count() != 0 || !error.posting) return error;
    if (refused.kind != PaymentKind::refund) {
      if (const auto held = hold(refused.related)) error.account = held->account;
      return error;
    }
    // A refund has the postings of its original, with the sides exchanged.
    const auto original = find_at(refused.related, refused.related_at);
    if (original && *error.posting < original->payment.posting_count)
      error.account = original->payment.postings[*error.posting].account;
    return error;
  }
  std::vector<Payment> made;
  for (const Request& request : requests) {
    Payment& payment = made.emplace_back(name_accounts(request));
    if (payment.posting_count() != 0) continue;
    if (const auto found = find_in_window(payment.id()))
      payment = book::with_postings(payment, book::postings_of(found->payment));
  }
  return read_receipts(reply, [&](ReplyPart all) {
    std::vector<Receipt> receipts;
    for (size_t i = 0; i < requests.size(); ++i) {
      const ReplyPart one = requests.size() == 1 ? all : all.at(i);
      receipts.push_back(read_receipt(one, requests[i]));
      read_balances(one["balances"], book::postings_of(made[i]), receipts.back());
    }
    return receipts;
  });
}

Result<Receipt> RemoteBook::send(const Request& request) {
  CASBOOK_ASSERT(request.has_own_id());
  const auto receipts = send_with_balances({&request, 1});
  return receipts ? Result(receipts->front()) : receipts.error();
}

// A list of one payment is the same as that payment.
Result<std::vector<Receipt>> RemoteBook::send_linked(std::span<const Request> requests) {
  auto receipts = send_with_balances(requests);
  if (receipts || requests.size() > 1 || !receipts.error().posting) return receipts;
  Error error = receipts.error();
  error.payment = 0;
  return error;
}

std::vector<Result<Receipt>> RemoteBook::send_steps(
    std::span<const std::span<const Request>> steps) {
  std::vector<Result<Receipt>> results(steps.size(), Code::outcome_unknown);
  std::vector<GatewayRequest> requests;
  std::vector<size_t> places;
  for (size_t i = 0; i < steps.size(); ++i) {
    auto made = make_step(steps[i]);
    if (!made) {
      results[i] = made.error();
      continue;
    }
    requests.push_back(std::move(*made));
    places.push_back(i);
  }
  const auto replies = client_.call_all(requests);
  for (size_t i = 0; i < replies.size(); ++i) {
    const std::span<const Request> step = steps[places[i]];
    const auto read = [&](ReplyPart all) {
      return read_receipt(step.size() == 1 ? all : all.at(0), step.front());
    };
    results[places[i]] =
        replies[i] ? read_receipts(replies[i], read) : explain_refusal(replies[i].error(), step);
  }
  return results;
}

Result<HoldInfo> RemoteBook::void_hold(const PaymentId& id) {
  // The result is the hold, so a user who may not read it is refused before the change.
  if (const auto before = hold(id); !before) return before.error();
  const Request request{Payment(id), PaymentKind::hold_void};
  const std::span<const Request> step(&request, 1);
  const auto receipt = send_steps({&step, 1}).front();
  return receipt ? hold(id) : receipt.error();
}

// The gateway replies only when the level is reached.
Result<std::string> RemoteBook::finish_level(Position) { return reached_level_; }

}  // namespace casbook::cli
