// What a command or a row asks of the book under one payment id, and how it is sent.
#pragma once

#include <casbook/session.h>

#include "api/history.h"
#include "base/error.h"
#include "book/payment_kinds.h"
#include "lookup/payment_finder.h"

namespace casbook::cli {

// The account of a posting that this book does not have. Another group may serve it.
struct AbsentAccount {
  uint32_t posting = 0;
  AccountId id;
  LedgerInfo ledger;
};

struct NamedGuard {
  std::string lease;
  Position token;
};

struct Request {
  Payment payment;
  PaymentKind kind = PaymentKind::payment;
  PaymentId related{};  // this one and the next two are as in PaymentTerms
  std::chrono::milliseconds ttl{};
  std::optional<Amount> amount{};
  std::vector<AbsentAccount> absent{};
  Position related_at{};  // chooses among several payments with the ID `related`
  std::vector<NamedGuard> guards{};
  std::string amount_ledger{};  // of `amount`, if the user has named it
  // These three are as in PaymentTerms.
  bool keeps_hold = false;
  BalancedSide balanced = BalancedSide::none;
  bool closes_account = false;

  PaymentTerms terms() const {
    return {kind, related, ttl, amount, {}, keeps_hold, balanced, closes_account};
  }
  bool has_own_id() const { return book::has_own_id(kind, related); }
  // Adds a posting. `found` is the result of looking up `id`.
  void post(const AccountId& id, const Result<Account>& found, const LedgerInfo& ledger, Side side,
            Amount units);
};

inline Error at_member(Error error, size_t index) {
  error.payment = static_cast<uint32_t>(index);
  return error;
}

// Adds the leases that the request names to the guards of its payment.
Request with_guard(const Book& book, Request request);

// In a sharded deployment, replaces the handles of absent accounts by remote_account(). The book
// can then recognise the retry of a payment whose payer has moved.
Request with_remote_accounts(const Book& book, Request request);

// Calls `attempt` with the refund. If the book alone cannot tell which payment is meant, calls it
// again with the original from the journal.
template <class Attempt>
auto with_original(lookup::PaymentFinder& finder, const Book& book, Refund refund, Attempt attempt)
    -> decltype(attempt(refund)) {
  auto answer = attempt(refund);
  if (answer || !api::needs_history(book, refund.of, answer.error())) return answer;
  const auto found = finder.find(refund.of);
  if (!found) return found.error();
  if (!found->payment.executed && answer.error().code == Code::bad_argument) return answer;
  if (!found->payment.record_held) return base::error_of(Code::overrun, found->why_no_record);
  refund.original = found->payment;
  return attempt(refund);
}

// Says in which field a payment differs from the first use of its ID, if the book has not.
class ConflictExplainer {
 public:
  using FindFirst = std::function<Result<lookup::FoundPayment>(const PaymentId&)>;

  Error explain(Error error, const Payment& payment, const FindFirst& find_first);

 private:
  uint32_t searches_left_ = 10;  // in the journal, where each reads a segment
};

class Sender {
 public:
  Sender(const Book& book, Session& session, lookup::PaymentFinder& finder, Until until = {})
      : book_(book), session_(session), finder_(finder), until_(until) {}

  // A refund gets its original from the journal where the ring has lost it. A conflict in the
  // time of the order names both times.
  Result<Receipt> send(const Request& request);
  Result<std::vector<Receipt>> send_linked(std::span<const Request> requests);
  // For a refusal of a payment that was sent in another way.
  Error explain(Error error, const Payment& payment);
  void set_level(Until until) { until_ = until; }

 private:
  Result<Receipt> dispatch(const Request& request);
  Result<Receipt> refund(const Request& request);
  // Returns `why_not_found` unless the request is a retry, which needs no original.
  Result<void> expect_retry(const Request& request, const Error& why_not_found) const;
  Result<Receipt> void_hold(const PaymentId& id);
  // Returns the request as the book takes it, with the original that it has chosen by position.
  Result<PaymentRequest> prepare_member(const Request& request);
  Result<std::vector<Receipt>> submit_list(std::span<PaymentRequest> members);
  // The replay of a balancing payment gets its amount from the journal if the ring has lost it.
  Result<void> complete_receipt(const Request& request, Receipt& receipt);

  const Book& book_;
  Session& session_;
  lookup::PaymentFinder& finder_;
  Until until_;
  ConflictExplainer conflicts_;
};

// Names the first field in which a payment differs from the first use of its id; empty: none.
std::string find_difference(const Payment& sent, const PaymentInfo& first);

}  // namespace casbook::cli
