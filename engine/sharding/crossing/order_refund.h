// Plans a refund whose payment may have been recorded in another group, or has crossed groups.
// book/pay/refunded_sums.h says where the sums are.
#pragma once

#include "book/pay/refunded_sums.h"
#include "crossing/order.h"
#include "crossing/order_cells.h"

namespace casbook::sharding {

struct RefundPlan {
  Order made;                               // with the postings that the request has left out
  std::vector<book::SumsCell> cells{};      // that change, with their new sums
  std::optional<uint64_t> floor_version{};  // of the cell with the refund floor, if that applies
  std::array<book::SumsEntry, kPaymentPostingsMax> entries{};
};

// Precondition: the order has its original, and `head` was read before the call.
// Errors: bad_argument, refund_exceeded, payment_too_old; slot_moving if an account may have been
// in another group after Order::asked_at.
Result<RefundPlan> plan_refund(const api::Core& core, const book::HoldTable& table,
                               const book::SlotHead& head, const Order& order);

}  // namespace casbook::sharding
