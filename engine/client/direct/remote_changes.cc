// The attempts of CommandBook to move money through a gateway.
#include "client/direct/command_book.h"

#include "service/requests/request_fields.h"

namespace casbook::client {
namespace {

// Returns the first account that has gained more by the payment than it has refunded.
const PostingView* find_payee_with_rest(const service::InspectedPayment& found) {
  const std::vector<PostingView>& postings = found.payment.view.postings;
  for (const PostingView& posting : postings) {
    Sum net = 0;
    for (const PostingView& other : postings)
      if (other.account == posting.account)
        net += other.side == Side::credit ? other.amount : -Sum{other.amount};
    const bool is_first =
        &*std::ranges::find(postings, posting.account, &PostingView::account) == &posting;
    if (is_first && posting.refunded && net > *posting.refunded) return &posting;
  }
  return nullptr;
}

}  // namespace

// The reads that prepare a change do not wait for the disk, so each change names its level.
GatewayRequest CommandBook::write_change(const AnyRequest& request, uint32_t slot) const {
  return {.bytes = service::flat::encode(service::Family::client, request),
          .slot = slot,
          .is_change = true,
          .level = service::ask_for(level_.named())};
}

// Returns the account that the book will debit, from the hold, the original or the first attempt.
Result<PostingView> CommandBook::find_routing_account(const service::NamedRequest& request) {
  const bool is_refund = request.terms.kind == PaymentKind::refund;
  const auto find_party = [&](const Result<service::InspectedPayment>& found,
                              Side side) -> Result<PostingView> {
    if (!found) return found.error();
    // A fee of zero does not make a payee, but a balancing payment has one even if it moves
    // nothing.
    const bool is_balancing = found->payment.balanced != BalancedSide::none;
    for (const PostingView& posting : found->payment.view.postings)
      if (!is_refund ||
          (posting.side == side && (side == Side::debit || posting.amount != 0 || is_balancing)))
        return posting;
    return base::error_of(Code::overrun, "the record of the payment to refund");
  };
  const auto find_holder = [&]() -> Result<PostingView> {
    const auto held = find_hold(request.has_own_id() ? request.terms.related : request.id());
    if (!held) return held.error();
    return PostingView{Side::debit, held->view.account, held->view.ledger};
  };
  // The rest of a sale is refunded in the group of the first payee that has anything left.
  const auto find_payee = [&]() -> Result<PostingView> {
    const auto sale = inspect({request.terms.related, request.original_at}, false);
    auto first = find_party(sale, Side::credit);
    if (!first || request.amount || sale->payment.postings.size() == 2) return first;
    const PostingView* const owing = find_payee_with_rest(*sale);
    if (owing && owing->account == first->account) return first;
    const auto earlier = inspect({request.id()});
    if (earlier && earlier->payment.view.refusal == Code::outcome_unknown)
      return Code::outcome_unknown;
    if (earlier && earlier->payment.has_record()) return find_party(earlier, Side::debit);
    return owing ? *owing : *first;
  };
  auto account = is_refund ? find_payee() : find_holder();
  if (!account && request.has_own_id()) {
    const auto first = inspect({.id = request.id(), .is_recent = true});
    if (api::Lookup(first).is_unknown()) return first.error();
    if (const auto debited = find_party(first, Side::debit)) account = debited;
  }
  if (auto answered = check_answered(); !answered) return answered.error();
  if (!account || !account->account.starts_with(book::kTransitPrefix)) return account;
  return base::bad_argument(
      "the record of this payment across groups does not name its payee, as under release 0.2. "
      "Return the money with casbook pay");
}

// It gives each request the account and the ledger that a gateway needs.
Result<GatewayRequest> CommandBook::write_step(RequestStep step) {
  if (facts_.scales.empty()) return Code::ledger_missing;
  Linked list;
  std::optional<uint32_t> slot;
  for (service::NamedRequest& request : step) {
    if (is_sharded() && request.postings.empty()) {
      const auto route = find_routing_account(request);
      const auto account = route ? AccountId::parse(route->account) : route.error();
      if (!account && step.size() == 1) return account.error();
      if (!account) return service::at_member(account.error(), list.transfers.size());
      request.account = *account;
      if (request.ledger.empty()) request.ledger = route->ledger;
    }
    // The gateway wants a ledger in which the user may pay, even where no amount has one.
    if (request.ledger.empty()) request.ledger = facts_.scales.front().first;
    if (!slot && request.find_payer()) slot = slot_of(*request.find_payer());
    list.transfers.push_back(make_transfer(request));
  }
  if (step.size() == 1) return write_change(std::move(list.transfers[0]), slot.value_or(0));
  return write_change(std::move(list), slot.value_or(0));
}

Result<std::vector<Paid>> CommandBook::read_step(const Result<std::string>& reply,
                                                 RequestStep step) {
  if (reply) {
    std::vector<Paid> receipts(1);
    service::flat::Reader reader(*reply);
    const bool is_read =
        step.size() == 1 ? reader.read_last(receipts[0]) : reader.read_last(receipts);
    if (is_read && receipts.size() == step.size() && is_sound_answer(receipts)) return receipts;
    // A reply that cannot be read may be the receipt of a payment.
    return base::error_of(Code::outcome_unknown, malformed_reply().detail);
  }
  Error error = reply.error();
  if (step.size() == 1 || error.payment >= step.size()) error.payment.reset();
  const service::NamedRequest& refused = step[error.payment.value_or(0)];
  if (!refused.postings.empty() && error.posting >= refused.postings.size()) error.posting.reset();
  // Such a detail only names the account.
  if (!refused.postings.empty() && service::is_about_account(error)) error.detail.clear();
  return explain_conflict(refused, std::move(error));
}

Result<std::vector<Paid>> CommandBook::send_step(RequestStep step, bool is_stamped) {
  auto sent = write_step(step);
  if (!sent) return sent.error();
  sent->is_stamped = is_stamped;
  return read_step(gateway_->send(*sent), step);
}

// The gateway stamps the rows. It would run the rows behind a stale stamp of this process first,
// and the book could then record a refusal that the file's order does not lead to.
void CommandBook::send_pipeline(std::span<const RequestStep> steps,
                                std::vector<Result<Receipt>>& answers) {
  const auto finish = [&](RequestStep step, Result<std::vector<Paid>> paid) {
    // A lost lease ends the run, and so leaves its rows unanswered.
    if (!paid && !has_lost_lease(paid.error().code))
      paid = make_final(step, std::move(paid), [&] { return send_step(step, false); });
    if (!paid) return answers.push_back(paid.error());
    const Paid& first = paid->front();
    answers.push_back(Receipt{first.position, first.time_ms, first.replayed});
  };
  std::vector<GatewayRequest> requests;
  for (const RequestStep step : steps) {
    auto sent = write_step(step);
    if (!sent && requests.empty()) return finish(step, sent.error());
    if (!sent) break;
    requests.push_back(std::move(*sent));
  }
  const auto replies = gateway_->send_all(requests);
  for (size_t i = 0; i < replies.size(); ++i) finish(steps[i], read_step(replies[i], steps[i]));
}

}  // namespace casbook::client
