#include "cli/request.h"

#include <casbook/remote_account.h>

#include "api/payment_uses.h"
#include "base/assert.h"
#include "base/error.h"
#include "base/ordinal.h"
#include "book/posting_sums.h"
#include "cli/lease_name.h"
#include "cli/order.h"

namespace casbook::cli {

void Request::post(const AccountId& id, const Result<Account>& found, const LedgerInfo& ledger,
                   Side side, Amount units) {
  if (!found) absent.push_back({payment.posting_count(), id, ledger});
  payment.add({handle_of(found, ledger), side, units});
}

std::string find_difference(const Payment& sent, const PaymentInfo& first) {
  // A refund without postings takes them from its original.
  if (sent.posting_count() != 0 && sent.posting_count() != first.posting_count)
    return "number of postings";
  for (uint32_t i = 0; i < sent.posting_count(); ++i) {
    const Posting &now = sent.postings()[i], &then = first.postings[i];
    const Amount amount_then = first.balanced == BalancedSide::none ? then.amount : first.asked;
    const char* const field = now.account.index != then.account.index ? "account"
                              : now.side != then.side                 ? "side"
                              : now.amount != amount_then             ? "amount"
                                                                      : nullptr;
    if (field) return field + (" of " + base::name_posting(i));
  }
  if (sent.code() != first.code) return "code";
  if (sent.user_data() == first.user_data)
    return sent.reference() == first.reference() ? "" : "reference";
  const auto now = format_order_time(sent.user_data()), then = format_order_time(first.user_data);
  if (!now || !then) return "user data";
  return "time: first " + (then->empty() ? "none" : *then) + ", now " +
         (now->empty() ? "none" : *now);
}

Error ConflictExplainer::explain(Error error, const Payment& payment, const FindFirst& find_first) {
  if (error.code != Code::payment_conflict) return error;
  if (error.detail.empty() ? searches_left_ == 0 : !error.detail.ends_with("user data"))
    return error;
  searches_left_ -= error.detail.empty();
  const auto first = find_first(payment.id());
  if (first && first->payment.record_held) {
    if (const std::string field = find_difference(payment, first->payment); !field.empty())
      error.detail = "differs in: " + field;
  } else if (error.detail.empty() && (first || first.error().code != Code::no_permission)) {
    error.detail =
        "the accounts, amount, code, time or reference differ from the first payment, whose record "
        "is no longer kept";
  }
  return error;
}

Error Sender::explain(Error error, const Payment& payment) {
  return conflicts_.explain(std::move(error), payment,
                            [this](const PaymentId& id) { return finder_.find_in_window(id); });
}

namespace {

// The library fails if the daemon cannot supply the amount of a replayed payment. Without a timeout
// it returns the bare receipt, which the command completes from the journal.
template <class Submit>
auto submit_for_receipt(Until until, Submit submit) {
  auto answer = submit(until);
  if (answer || answer.error().code != Code::outcome_unknown || !answer.error().replayed)
    return answer;
  auto bare = submit(Until{until.level, {}});
  return bare ? bare : answer;
}

}  // namespace

Result<void> Sender::expect_retry(const Request& request, const Error& why_not_found) const {
  const api::Lookup own(book_.lookup(request.payment.id()));
  if (own.is_found()) return {};
  return own.is_unknown() ? own.error() : why_not_found;
}

Result<Receipt> Sender::refund(const Request& request) {
  Refund asked{.of = request.related, .amount = request.amount};
  if (request.related_at != Position{}) {
    const auto found = finder_.find_at(request.related, request.related_at);
    if (!found)
      if (auto retried = expect_retry(request, found.error()); !retried) return retried.error();
    if (!found) return session_.refund(asked, request.payment, until_);
    asked.original = found->payment;
    return api::expect_refund_of(book_, found->payment,
                                 session_.refund(asked, request.payment, until_));
  }
  return with_original(finder_, book_, asked, [&](const Refund& refund) {
    return session_.refund(refund, request.payment, until_);
  });
}

Result<Receipt> Sender::void_hold(const PaymentId& id) {
  const auto before = book_.hold(id);
  const auto hold = session_.void_hold(id, until_);
  if (!hold) return hold.error();
  return Receipt{.position = hold->ended,
                 .time_ms = hold->ended_ms,
                 .replayed = before && before->state != HoldState::open};
}

Result<Receipt> Sender::dispatch(const Request& request) {
  if (!request.has_own_id()) return void_hold(request.payment.id());
  if (request.kind == PaymentKind::refund) return refund(request);
  return submit_for_receipt(until_, [&](Until until) {
    return session_.submit({request.payment, request.terms()}, until);
  });
}

Request with_guard(const Book& book, Request request) {
  for (const NamedGuard& guard : request.guards)
    request.payment.guard(lease_by_name(book, guard.lease, guard.token));
  return request;
}

Request with_remote_accounts(const Book& book, Request request) {
  const Payment& sent = request.payment;
  if (request.absent.empty() || sent.posting_count() > kPaymentPostingsMax) return request;
  if (const auto route = book.route(request.absent[0].id); !route || route->group == 0)
    return request;
  auto postings = sent.postings();
  for (const AbsentAccount& account : request.absent)
    postings[account.posting].account = remote_account(account.id);
  request.payment = book::with_postings(sent, std::span(postings).first(sent.posting_count()));
  return request;
}

Result<void> Sender::complete_receipt(const Request& request, Receipt& receipt) {
  if (request.balanced == BalancedSide::none || receipt.moved) return {};
  const api::Lookup found(finder_.find_at(request.payment.id(), receipt.position));
  if (found.has_failed()) return api::amount_unknown(found.error());
  if (found.is_found()) receipt.moved = book::moved_by(found->payment);
  return {};
}

Result<Receipt> Sender::send(const Request& request) {
  auto receipt =
      request.absent.empty() ? dispatch(request) : dispatch(with_remote_accounts(book_, request));
  if (!receipt) return explain(receipt.error(), request.payment);
  if (auto completed = complete_receipt(request, *receipt); !completed) return completed.error();
  return receipt;
}

Result<PaymentRequest> Sender::prepare_member(const Request& request) {
  PaymentRequest member(with_remote_accounts(book_, request).payment, request.terms());
  if (request.related_at == Position{}) return member;
  const auto found = finder_.find_at(request.related, request.related_at);
  if (!found)
    if (auto retried = expect_retry(request, found.error()); !retried) return retried.error();
  if (found) member.terms.original = found->payment;
  return member;
}

Result<std::vector<Receipt>> Sender::submit_list(std::span<PaymentRequest> members) {
  // Progress: each further round has the original of one more refund.
  for (;;) {
    auto receipts = submit_for_receipt(
        until_, [&](Until until) { return session_.submit_linked(members, until); });
    if (receipts) return receipts;
    PaymentTerms& terms = members[receipts.error().payment.value_or(0)].terms;
    if (terms.kind != PaymentKind::refund || terms.original ||
        !api::needs_history(book_, terms.related, receipts.error()))
      return receipts;
    const auto found = finder_.find(terms.related);
    if (!found) return at_member(found.error(), receipts.error().payment.value_or(0));
    if (!found->payment.record_held) return receipts;
    terms.original = found->payment;
  }
}

Result<std::vector<Receipt>> Sender::send_linked(std::span<const Request> requests) {
  std::vector<PaymentRequest> members;
  members.reserve(requests.size());
  for (const Request& request : requests) {
    const auto member = prepare_member(request);
    if (!member) return at_member(member.error(), members.size());
    members.push_back(*member);
  }
  auto receipts = submit_list(members);
  if (!receipts)
    return explain(receipts.error(), members[receipts.error().payment.value_or(0)].payment);
  for (size_t i = 0; i < requests.size(); ++i) {
    if (auto completed = complete_receipt(requests[i], (*receipts)[i]); !completed)
      return completed.error();
    const std::optional<PaymentInfo>& original = members[i].terms.original;
    if (requests[i].related_at == Position{} || !original) continue;
    if (auto same = api::expect_refund_of(book_, *original, (*receipts)[i]); !same)
      return at_member(same.error(), i);
  }
  return receipts;
}

}  // namespace casbook::cli
