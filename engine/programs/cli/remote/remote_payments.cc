// The requests of RemoteBook that move money. Each must give the book the same content as a local
// Sender does: the postings in their order, code, user data, reference, related ID and TTL.
#include "base/assert.h"
#include "base/error.h"
#include "base/quote.h"
#include "book/posting_sums.h"
#include "cli/remote/remote_book.h"

namespace casbook::cli {

namespace {

const char* command_of_kind(PaymentKind kind) {
  CASBOOK_ASSERT(kind <= PaymentKind::hold);
  constexpr const char* kCommands[] = {"CASBOOK.PAY", "CASBOOK.CAPTURE", "CASBOOK.REFUND",
                                       "CASBOOK.HOLD"};
  return kCommands[static_cast<size_t>(kind)];
}

void add_words(GatewayRequest& request, std::initializer_list<std::string> words) {
  request.words.insert(request.words.end(), words);
}

// Adds the words that follow the ID and the ledger.
void add_relation_words(const Request& request, GatewayRequest& into) {
  if (request.kind == PaymentKind::capture || request.kind == PaymentKind::refund)
    add_words(into, {"OF", request.related.value.text()});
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
  if (request.kind == PaymentKind::hold)
    add_words(into, {"TTL", request.ttl == kHoldForever ? "forever"
                                                        : std::to_string(request.ttl.count())});
  if (payment.code() != 0) add_words(into, {"CODE", std::to_string(payment.code())});
  if (const auto [low, high] = payment.user_data(); low != 0 || high != 0)
    add_words(into, {"USERDATA", std::to_string(low), std::to_string(high)});
  if (!payment.reference().empty())
    add_words(into, {"REFERENCE", std::string(payment.reference())});
  if (!request.lease.empty())
    add_words(into, {"GUARD", request.lease, std::to_string(request.token.value)});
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
Result<GatewayRequest> RemoteBook::make_whole_refund(const Request& request) {
  std::optional<Account> debited;
  const auto take = [&](const Result<lookup::FoundPayment>& found, Side side) {
    for (uint32_t i = 0; found && !debited && i < found->payment.posting_count; ++i)
      if (found->payment.postings[i].side == side) debited = found->payment.postings[i].account;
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
        "a payment across groups cannot be refunded. Return the money with casbook pay");
  // The gateway refuses an amount that is not in the ledger of the original.
  const auto ledger = debited                          ? Result(directory_.ledger(debited->ledger))
                      : !request.amount_ledger.empty() ? find_ledger(request.amount_ledger)
                      : !ledgers_.empty()              ? Result(ledgers_.front())
                                                       : Result<LedgerInfo>(Code::ledger_missing);
  if (!ledger) return ledger.error();
  GatewayRequest made{{"CASBOOK.REFUND", request.payment.id().value.text(), ledger->name}};
  add_relation_words(request, made);
  if (request.amount) add_words(made, {"AMOUNT", format_amount(*request.amount, ledger->scale)});
  if (debited && is_sharded_) {
    add_words(made, {"ACCOUNT", directory_.entry(*debited).id.value.text()});
    made.slot = slot_of(directory_.entry(*debited).id);
  }
  std::string name = ledger->name;
  add_payment_words(request, name, made);
  return make_change(std::move(made.words), made.slot);
}

Result<GatewayRequest> RemoteBook::make_step(std::span<const Request> requests) {
  CASBOOK_ASSERT(!requests.empty());
  const Request& first = requests.front();
  if (first.kind > PaymentKind::hold) return make_void(first.payment.id());
  for (const Request& request : requests)
    if (request.payment.posting_count() > kPaymentPostingsMax)
      return base::bad_argument("postings: expected 2 to 8");
  if (first.payment.posting_count() == 0) return make_whole_refund(first);
  std::string ledger = directory_.ledger(first.payment.postings()[0].account.ledger).name;
  GatewayRequest made{{command_of_kind(first.kind), first.payment.id().value.text(), ledger}};
  if (requests.size() > 1) made.words = {"CASBOOK.PAYLINKED", ledger};
  add_relation_words(first, made);
  for (const Request& request : requests) {
    if (requests.size() > 1) add_words(made, {"PAYMENT", request.payment.id().value.text()});
    add_payment_words(request, ledger, made);
  }
  return make_change(std::move(made.words), made.slot);
}

Receipt RemoteBook::read_receipt(const ReplyPart& reply) {
  if (!level_.is_given()) reached_level_ = reply["level"].text(16);
  return {reply["position"].position(), reply["time_ms"].time_ms(), reply["replayed"].flag()};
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
  } else if (error.posting && (payment.posting_count() != 0 || requests.size() > 1)) {
    error.posting.reset();
  }
  return conflicts_.explain(std::move(error), payment,
                            [this](const PaymentId& id) { return find_in_window(id); });
}

// An error has only the position of a recorded refusal. The rest is a courtesy, which may fail.
void RemoteBook::date_refusal(Error& error, const PaymentId& id) {
  if (!error.recorded && error.code != Code::payment_conflict) return;
  const auto first = lookup(id);
  if (!first || (error.recorded && first->position.value != error.position)) return;
  error.position = first->position.value;
  error.time_ms = first->time_ms;
}

Result<std::vector<Receipt>> RemoteBook::send_with_balances(std::span<const Request> requests) {
  auto step = make_step(requests);
  if (!step) return step.error();
  step->words.emplace_back("BALANCES");
  const auto reply = client_.call(*step);
  const Request& first = requests.front();
  const bool lacks_postings = first.payment.posting_count() == 0;
  if (!reply) {
    Error error = explain_refusal(reply.error(), requests);
    date_refusal(error, requests[error.payment.value_or(0)].payment.id());
    if (!lacks_postings || !error.posting) return error;
    // A refund has the postings of its original, with the sides exchanged.
    const auto original = find_at(first.related, first.related_at);
    if (original && *error.posting < original->payment.posting_count)
      error.account = original->payment.postings[*error.posting].account;
    return error;
  }
  const auto made = lacks_postings ? find_in_window(first.payment.id()) : Code::payment_missing;
  return read_receipts(reply, [&](ReplyPart all) {
    std::vector<Receipt> receipts;
    for (size_t i = 0; i < requests.size(); ++i) {
      const ReplyPart one = requests.size() == 1 ? all : all.at(i);
      const Payment sent = name_accounts(requests[i]);
      receipts.push_back(read_receipt(one));
      read_balances(one["balances"],
                    made ? std::span(made->payment.postings).first(made->payment.posting_count)
                         : std::span(sent.postings()).first(sent.posting_count()),
                    receipts.back());
    }
    return receipts;
  });
}

Result<Receipt> RemoteBook::send(const Request& request) {
  CASBOOK_ASSERT(request.kind <= PaymentKind::hold);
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
      return read_receipt(step.size() == 1 ? all : all.at(0));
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
