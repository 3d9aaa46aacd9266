#include "support/ledger/ledger_request.h"

#include <sstream>

namespace casbook::test {

namespace {

void print_kept_handle(std::ostream& out, const KeptHandle& account) {
  out << " '" << account.name << "'@" << account.handle.index << '/' << account.handle.ledger;
}

void print_transfer(std::ostream& out, const LedgerTransfer& transfer) {
  const TransferTerms& terms = transfer.terms;
  out << " [" << payment_kind_name(terms.kind) << ' ' << transfer.id;
  if (!terms.related.empty()) out << " of " << terms.related;
  for (const LedgerLeg& leg : transfer.legs) {
    print_kept_handle(out, leg.account);
    out << (leg.side == Side::debit ? " -" : " +") << leg.amount;
  }
  if (terms.amount) out << " amount " << *terms.amount;
  if (terms.ttl.count() != 0) out << " ttl " << terms.ttl.count();
  if (terms.keeps_hold) out << " partial";
  if (terms.balanced == BalancedSide::debit) out << " balancing";
  if (terms.balanced == BalancedSide::credit) out << " balancing-credit";
  if (terms.closes_account) out << " closing";
  for (const Lease& guard : transfer.guards) out << " guard " << guard.token.value;
  out << ']';
}

}  // namespace

bool LedgerRequest::is_plain_payment() const {
  return call == LedgerCall::submit && transfers[0].terms.kind == PaymentKind::payment &&
         transfers[0].terms.balanced == BalancedSide::none;
}

bool is_transient_refusal(Code code) {
  switch (code) {
    case Code::book_closed:
    case Code::not_leader:
    case Code::payment_window_full:
    case Code::backpressure:
    case Code::book_full:
    case Code::overrun:
    case Code::not_served:
    case Code::wait_timeout:
    case Code::undone:
    case Code::outcome_unknown:
    case Code::level_unavailable:
    case Code::past_missing:
    case Code::damaged:
    case Code::io_error:
    case Code::book_moved:
      return true;
    default:
      return false;
  }
}

const char* ledger_call_name(LedgerCall call) {
  constexpr const char* kCalls[] = {"open_ledger",   "open_account",   "change_account",
                                    "close_account", "reopen_account", "submit",
                                    "submit_linked", "void_hold",      "expire_holds",
                                    "try_acquire",   "renew",          "release"};
  return kCalls[static_cast<size_t>(call)];
}

std::string describe_request(const LedgerRequest& request) {
  std::ostringstream out;
  out << ledger_call_name(request.call);
  if (!request.name.empty()) out << " '" << request.name << "'";
  if (request.account.handle != Account{}) print_kept_handle(out, request.account);
  if (request.unchanged_since) out << " unchanged since lsn " << request.unchanged_since->lsn();
  if (request.concerns_lease())
    out << " owner " << request.owner << " token " << request.lease.token.value;
  for (const LedgerTransfer& transfer : request.transfers) print_transfer(out, transfer);
  return out.str();
}

std::string describe_answer(const LedgerAnswer& answer) {
  std::ostringstream out;
  out << (answer.code == Code{} ? "success" : code_name(answer.code));
  if (!answer.detail.empty()) out << " (" << answer.detail << ')';
  if (answer.is_replayed) out << " replayed";
  if (answer.position != Position{})
    out << " at term " << answer.position.term() << " lsn " << answer.position.lsn();
  if (answer.refused_member != 0) out << " for member " << answer.refused_member;
  if (answer.account != Account{})
    out << " handle " << answer.account.index << '/' << answer.account.ledger;
  if (answer.was_expired) out << " after its expiry";
  if (answer.lease_count != 0) out << " count " << answer.lease_count;
  for (const TransferReceipt& receipt : answer.receipts) {
    out << " [available";
    for (const Amount available : receipt.available) out << ' ' << available;
    if (receipt.moved) out << " moved " << *receipt.moved;
    out << ']';
  }
  return out.str();
}

}  // namespace casbook::test
