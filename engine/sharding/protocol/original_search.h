// Collects from the groups the records of a payment and its refunded sums. Blocking.
#pragma once

#include "protocol/messages.h"

namespace casbook::sharding {

// Returns whether a recorded payment may be the one that the request asks for. Its attempt remains
// to be compared. `account` is the handle of the request's account.
bool may_be_wanted(const FindPayment& request, Account account, const PaymentInfo& payment);
Result<MovedSumsReport> read_moved_sums(const api::Core& core, const ReadMovedSums& request);

struct OriginalSearch {
  const api::Core& core;
  Link& link;
  std::chrono::milliseconds timeout;
  std::function<Result<FoundPayment>(const FindPayment&)> find_here;
  std::function<Result<void>(uint32_t group)> check_reachable;

  // Returns all that plan_refund() needs for the order, or nothing if no group has the payment.
  // Errors of both: group_unavailable, past_missing, payment_too_old; slot_moving.
  Result<std::optional<Original>> find(const FindPayment& request, const Order& refund) const;
  // Returns what has been refunded of a payment that this book has recorded, for each posting.
  Result<book::Refunded> sum_refunds(const PaymentInfo& payment) const;
};

}  // namespace casbook::sharding
