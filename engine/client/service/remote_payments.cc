// The calls of RemoteService that move money.
#include "client/service/final_attempts.h"
#include "client/service/remote_service.h"
#include "client/service/reply_reader.h"
#include "service/requests/request_fields.h"
#include "service/requests/resolver.h"

namespace casbook::client {

namespace {

// A reply that cannot be read may be the receipt of a payment.
template <class Read>
auto read_receipts(const Result<RespValue>& reply, Read read) {
  auto receipts = read_reply(reply, read);
  if (reply && !receipts) receipts = base::error_of(Code::outcome_unknown, receipts.error().detail);
  return receipts;
}

std::optional<Account> find_payee_with_rest(const service::PaymentReport& report) {
  const auto postings = book::postings_of(report.found.payment);
  for (size_t i = 0; report.refunded && i < postings.size(); ++i) {
    const Account account = postings[i].account;
    const bool is_first = std::ranges::count(postings.first(i), account, &Posting::account) == 0;
    if (is_first && book::net_of(postings, account.index) > (*report.refunded)[i]) return account;
  }
  return std::nullopt;
}

}  // namespace

// Gives a request the handles by which it is compared with a record. It asks the gateway nothing.
class RemoteService::View final : public service::NameView {
 public:
  explicit View(RemoteService& service) : service_(service) {}

  Result<const LedgerInfo*> find_ledger(std::string_view name) override {
    const auto ledger = service_.find_ledger(name);
    return ledger ? Result(&service_.directory_.ledger(ledger->index)) : ledger.error();
  }

  Result<Account> find_account(const service::NamedPosting& posting) override {
    const auto known = service_.found_accounts_.find(posting.account.value.text());
    if (known != service_.found_accounts_.end() && known->second) return known->second;
    return service_.directory_.handle_of(posting.account);
  }

 private:
  RemoteService& service_;
};

// Returns the account that the book will debit, from the hold, the original or the first attempt.
Result<Account> RemoteService::find_routing_account(const service::NamedRequest& request) {
  const bool is_refund = request.terms.kind == PaymentKind::refund;
  const auto find_party = [&](const Result<api::FoundPayment>& found,
                              Side side) -> Result<Account> {
    if (!found) return found.error();
    for (const Posting& posting : book::postings_of(found->payment))
      if (!is_refund || (side == Side::debit ? posting.side == side
                                             : service::is_payee_of(found->payment, posting)))
        return posting.account;
    return base::error_of(Code::overrun, "the record of the payment to refund");
  };
  const auto find_holder = [&]() -> Result<Account> {
    const auto held = hold(request.has_own_id() ? request.terms.related : request.id());
    return held ? Result(held->account) : held.error();
  };
  // The rest of a sale is refunded in the group of the first payee that has anything left.
  const auto find_payee = [&]() -> Result<Account> {
    const auto report = report_payment({request.terms.related, request.original_at});
    if (!report) return report.error();
    auto first = find_party(report->found, Side::credit);
    if (!first || request.amount || report->found.payment.posting_count == 2) return first;
    const std::optional<Account> owing = find_payee_with_rest(*report);
    if (report->refunded && owing == *first) return first;
    const auto earlier = find_payment({request.id()});
    if (earlier && earlier->payment.refusal == Code::outcome_unknown) return Code::outcome_unknown;
    if (earlier && earlier->payment.record_held) return find_party(earlier, Side::debit);
    return owing.value_or(*first);
  };
  auto account = is_refund ? find_payee() : find_holder();
  if (!account && request.has_own_id()) {
    const auto first = find_recent(request.id());
    if (api::Lookup(first).is_unknown()) return first.error();
    if (const auto debited = find_party(first, Side::debit)) account = debited;
  }
  if (auto answered = check_answered(); !answered) return answered.error();
  if (!account) return account.error();
  if (!directory_.is_transit(*account)) return account;
  return base::bad_argument(
      "the record of this payment across groups does not name its payee, as under release 0.2. "
      "Return the money with casbook pay");
}

Result<void> RemoteService::add_routes(service::RequestStep requests) {
  if (ledgers_.empty()) return Code::ledger_missing;
  for (service::NamedRequest& request : requests) {
    const LedgerInfo* ledger = &ledgers_.front();
    if (is_sharded() && request.postings.empty()) {
      const auto account = find_routing_account(request);
      if (!account) return service::at_member(account.error(), &request - requests.data());
      request.account = directory_.entry(*account).id;
      ledger = &directory_.ledger(account->ledger);
    }
    // The gateway wants a ledger in which the user may pay, even where no amount has one.
    if (request.ledger.empty()) request.ledger = ledger->name;
  }
  return {};
}

Receipt RemoteService::read_receipt(const ReplyPart& reply) {
  if (!level_.named()) reached_level_ = reply["level"].text(16);
  const Paid paid = read_paid(reply);
  return {.position = paid.position,
          .time_ms = paid.time_ms,
          .replayed = paid.replayed,
          .moved = paid.moved};
}

void RemoteService::read_balances(const ReplyPart& balances, const service::NamedRequest& request,
                                  Receipt& into) {
  const auto made = request.postings.empty() ? find_recent(request.id()) : Code::payment_missing;
  const auto postings =
      made ? book::postings_of(made->payment) : book::postings_of(request.payment);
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

Error RemoteService::read_refusal(Error error, service::RequestStep requests) {
  if (requests.size() == 1 || error.payment >= requests.size()) error.payment.reset();
  service::NamedRequest& request = requests[error.payment.value_or(0)];
  if (View view(*this); !service::resolve_postings(request, view)) return error;
  if (!request.postings.empty() && error.posting >= request.postings.size()) error.posting.reset();
  if (error.posting && !request.postings.empty()) {
    const Account account = request.payment.postings()[*error.posting].account;
    if (directory_.entry(account).ledger != Account{}.ledger) error.account = account;
    if (service::is_about_account(error)) error.detail.clear();  // It only names the account.
  }
  return explain_conflict(request, std::move(error));
}

// Adds the facts that a gateway's error lacks. Reading them may fail.
void RemoteService::add_looked_up_facts(Error& error, const service::NamedRequest& refused) {
  if (error.recorded || error.code == Code::payment_conflict) {
    const auto first = lookup(refused.id());
    if (first.is_found() && (!error.recorded || first->position.value == error.position)) {
      error.position = first->position.value;
      error.time_ms = first->time_ms;
    }
  }
  if (!refused.postings.empty() || !error.posting) return;
  if (refused.terms.kind != PaymentKind::refund) {
    if (const auto held = hold(refused.terms.related)) error.account = held->account;
    return;
  }
  // A refund has the postings of its original that moved money, with the sides exchanged.
  const auto original = find_payment({refused.terms.related, refused.original_at});
  if (!original) return;
  uint32_t place = 0;
  for (const Posting& posting : book::postings_of(original->payment))
    if (posting.amount != 0 && place++ == *error.posting) error.account = posting.account;
}

// A list of one request is the same as that request.
Result<std::vector<Receipt>> RemoteService::submit(service::RequestStep requests, bool is_list) {
  View view(*this);
  for (service::NamedRequest& request : requests)
    if (auto resolved = service::resolve_postings(request, view); !resolved)
      return resolved.error();
  const auto route = [&] { return add_routes(requests); };
  if (auto routed = make_final(*this, requests, route(), route); !routed)
    return read_refusal(routed.error(), requests);
  const RequestPtr sent = make_request(summarise(requests));
  sent->command->members = requests;
  const auto reply = client_.run(sent);
  if (!reply) {
    Error error = read_refusal(reply.error(), requests);
    add_looked_up_facts(error, requests[error.payment.value_or(0)]);
    const bool is_of_member = base::proof_of(error.code) != base::Proof::nothing ||
                              error.code == Code::payment_missing ||
                              error.code == Code::past_missing || error.code == Code::overrun;
    return is_list && requests.size() == 1 && is_of_member ? service::at_member(error, 0) : error;
  }
  return read_receipts(reply, [&](ReplyPart all) {
    std::vector<Receipt> receipts;
    for (size_t i = 0; i < requests.size(); ++i) {
      const ReplyPart one = requests.size() == 1 ? all : all.at(i);
      receipts.push_back(read_receipt(one));
      if (requests[i].has_own_id()) read_balances(one["balances"], requests[i], receipts.back());
    }
    return receipts;
  });
}

Result<bool> RemoteService::end_attempts(const PaymentId& id,
                                         const std::optional<AccountId>& payer) {
  if (!client_.failure()) return client_.failure().error();  // Each row would wait for it again.
  forget_missing_accounts();
  GatewayRequest ending = write_ending_request({id, payer});
  ending.level = service::ask_for(level_.named());
  return read_answer<bool>(client_.send(ending));
}

// Each pipeline costs a round trip and a sync.
service::PipelineRules RemoteService::begin_pipelines() {
  return {.steps_max = 1024, .keeps_order = !is_sharded()};
}

TextRequest RemoteService::write_step(service::RequestStep step) const {
  TextRequest command{.words = service::write_command(step), .is_change = true};
  command.words.insert(command.words.end(), {"LEVEL", level_word()});
  if (const AccountId* const payer = step.front().find_payer()) command.slot = slot_of(*payer);
  return command;
}

Result<Receipt> RemoteService::read_step(const Result<RespValue>& reply,
                                         service::RequestStep step) {
  if (!reply) return read_refusal(reply.error(), step);
  return read_receipts(
      reply, [&](ReplyPart all) { return read_receipt(step.size() == 1 ? all : all.at(0)); });
}

// The gateway stamps the rows. It would run the rows behind a stale stamp of this process first,
// and the book could then record a refusal that the file's order does not lead to.
void RemoteService::submit_pipeline(std::span<const service::RequestStep> steps,
                                    std::vector<Result<Receipt>>& answers) {
  const auto finish = [&](service::RequestStep step, Result<Receipt> answer) {
    answers.push_back(make_row_final(*this, step, std::move(answer), [&] {
      const auto routed = add_routes(step);
      return routed ? read_step(client_.call(write_step(step)), step) : routed.error();
    }));
  };
  std::vector<TextRequest> requests;
  for (const service::RequestStep step : steps) {
    const auto routed = add_routes(step);
    if (!routed && requests.empty()) return finish(step, routed.error());
    if (!routed) break;
    requests.push_back(write_step(step));
  }
  const auto replies = client_.call_all(requests);
  for (size_t i = 0; i < replies.size(); ++i) finish(steps[i], read_step(replies[i], steps[i]));
}

}  // namespace casbook::client
