// Plans a refund whose payment may have been recorded in another group, or has crossed groups.
#pragma once

#include "crossing/credit.h"
#include "crossing/order.h"

namespace casbook::sharding {

// Returns the postings that the order asks for, with the handles of Original::whole(). It has none
// if they depend on the refunded sums.
Payment list_asked_postings(const Order& order, const Original& original);

struct RefundPlan {
  Order made;                               // with the postings that the request has left out
  std::vector<book::SumsCell> cells{};      // that change in this book, with their new sums
  std::optional<uint64_t> floor_version{};  // of the cell with the refund floor, if that applies
  std::vector<RefundShare> shares{};        // for each posting
};

// Precondition: the order has its original, and `head` was read before the call.
// Errors: bad_argument, refund_exceeded, payment_too_old; slot_moving if the original has to be
// read again, because an account has moved or another refund is crossing.
Result<RefundPlan> plan_refund(const api::Core& core, const book::HoldTable& table,
                               const book::SlotHead& head, const Order& order);

}  // namespace casbook::sharding
