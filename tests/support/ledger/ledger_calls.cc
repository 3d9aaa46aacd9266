#include "support/ledger/ledger_calls.h"

#include <algorithm>

namespace casbook::test {

namespace {

PaymentId parse_optional_id(const std::string& text) {
  return text.empty() ? PaymentId{} : *PaymentId::parse(text);
}

PaymentInfo make_stored_original(const Book& book, const ModelPayment& payment) {
  const LedgerTransfer& transfer = payment.transfer();
  const TransferTerms& terms = transfer.terms;
  PaymentInfo info{.id = *PaymentId::parse(transfer.id),
                   .executed = true,
                   .position = payment.position,
                   .time_ms = payment.time_ms,
                   .record_held = true,
                   .posting_count = static_cast<uint32_t>(payment.postings.size()),
                   .code = terms.code,
                   .user_data = {terms.user_data, 0},
                   .kind = terms.kind,
                   .related = parse_optional_id(terms.related),
                   .incarnation = book.incarnation_of(payment.position),
                   .keeps_hold = terms.keeps_hold,
                   .balanced = terms.balanced,
                   .closes_account = terms.closes_account,
                   .asked = terms.balanced == BalancedSide::none ? 0 : transfer.legs[0].amount};
  std::ranges::copy(payment.postings, info.postings.begin());
  terms.reference.copy(info.reference_bytes.data(), kReferenceBytesMax);
  return info;
}

PaymentRequest make_payment_request(const Book& book, const LedgerTransfer& transfer,
                                    const ModelState* originals) {
  const TransferTerms& terms = transfer.terms;
  Payment payment(*PaymentId::parse(transfer.id));
  payment.code(terms.code).user_data(terms.user_data).reference(terms.reference);
  for (const LedgerLeg& leg : transfer.legs)
    payment.add({leg.account.handle, leg.side, leg.amount});
  for (const Lease& guard : transfer.guards) payment.guard(guard);
  PaymentRequest request(payment, {.kind = terms.kind,
                                   .related = parse_optional_id(terms.related),
                                   .ttl = terms.ttl,
                                   .amount = terms.amount,
                                   .keeps_hold = terms.keeps_hold,
                                   .balanced = terms.balanced,
                                   .closes_account = terms.closes_account});
  if (!originals || terms.kind != PaymentKind::refund) return request;
  const ModelPayment* const original = originals->payments.find(terms.related);
  if (original && original->is_refundable())
    request.terms.original = make_stored_original(book, *original);
  return request;
}

LedgerAnswer as_ledger_answer(const Error& error) {
  const bool is_own = error.recorded && error.code != Code::payment_conflict;
  return {.code = error.code,
          .detail = error.detail,
          .position = {error.position},
          .time_ms = error.time_ms,
          .is_recorded = is_own,
          .is_replayed = error.replayed,
          .refused_member = is_own ? error.payment.value_or(0) : 0};
}

LedgerAnswer as_ledger_answer(const std::vector<Receipt>& receipts) {
  const Receipt& first = receipts.at(0);
  LedgerAnswer answer{.position = first.position,
                      .time_ms = first.time_ms,
                      .is_recorded = true,
                      .is_replayed = first.replayed};
  for (const Receipt& receipt : receipts) {
    CASBOOK_ASSERT(receipt.position == first.position && receipt.replayed == first.replayed);
    const Amount* const available = receipt.available.data();
    const uint32_t count = receipt.balances_known ? receipt.balance_count : 0;
    answer.receipts.push_back({{available, available + count}, receipt.moved});
  }
  return answer;
}

LedgerAnswer as_ledger_answer(const Receipt& receipt) {
  return as_ledger_answer(std::vector{receipt});
}

LedgerAnswer as_ledger_answer(const LedgerInfo& ledger) {
  return {.account = {.ledger = ledger.index}};
}

LedgerAnswer as_ledger_answer(Account account) { return {.account = account}; }

LedgerAnswer as_ledger_answer(const HoldInfo& hold) {
  return {.position = hold.ended, .hold_state = hold.state};
}

LedgerAnswer as_ledger_answer(const Grant& grant) {
  return {.position = grant.position, .lease = grant.lease, .lease_count = grant.count};
}

LedgerAnswer as_ledger_answer(const Released& released) {
  return {.position = released.position,
          .lease_count = released.count,
          .was_expired = released.was_expired};
}

template <class T>
LedgerAnswer as_ledger_answer(const Result<T>& result) {
  if (!result) return as_ledger_answer(result.error());
  if constexpr (std::is_class_v<T>) return as_ledger_answer(*result);
  return {};
}

}  // namespace

LedgerAnswer call_ledger(const Book& book, Session& session, const LedgerRequest& request,
                         const LedgerCallOptions& options) {
  const ChangeOptions how{options.level, options.timeout, request.unchanged_since};
  const Until until{options.level ? *options.level : book.best_level(), options.timeout};
  const Account account = request.account.handle;
  const AccountChange& change = request.change;
  std::vector<PaymentRequest> members;
  members.reserve(request.transfers.size());
  for (const LedgerTransfer& transfer : request.transfers)
    members.push_back(make_payment_request(book, transfer, options.originals));
  switch (request.call) {
    case LedgerCall::open_ledger:
      return as_ledger_answer(session.open_ledger(request.name, request.scale, how));
    case LedgerCall::open_account:
      return as_ledger_answer(
          session.open_account(*AccountId::parse(request.name), request.opening, how));
    case LedgerCall::change_account:
      if (change.limits && !change.code && !change.frozen)
        return as_ledger_answer(session.set_limits(account, *change.limits, how));
      return as_ledger_answer(session.change_account(account, change, how));
    case LedgerCall::close_account:
      return as_ledger_answer(session.close_account(account, how));
    case LedgerCall::reopen_account:
      return as_ledger_answer(session.reopen_account(account, how));
    case LedgerCall::submit:
      return as_ledger_answer(session.submit(members.at(0), until));
    case LedgerCall::submit_linked:
      return as_ledger_answer(session.submit_linked(members, until));
    case LedgerCall::void_hold:
      return as_ledger_answer(session.void_hold(*PaymentId::parse(request.name), until));
    case LedgerCall::expire_holds:
      return as_ledger_answer(session.expire_holds());
    case LedgerCall::try_acquire:
      return as_ledger_answer(
          session.try_acquire(request.name, {.ttl = request.ttl,
                                             .owner_id = request.owner,
                                             .detached = !request.is_bound,
                                             .operation_id = options.operation_id}));
    case LedgerCall::renew:
      return as_ledger_answer(session.renew(request.lease, request.ttl));
    case LedgerCall::release:
      break;
  }
  return as_ledger_answer(session.release(request.lease, options.operation_id));
}

}  // namespace casbook::test
