// The answer to a payment, also to one that has to cross to another group first.
#pragma once

#include "gateway/commands/call.h"
#include "protocol/orders.h"

namespace casbook::gateway {

// Adds to a receipt the balances that its user may read. It can outlive the request.
class ReceiptBalances {
 public:
  // Precondition: the call has entered the book.
  ReceiptBalances(const Call& call, const PaymentId& id);

  // Writes nil if the payment's record has left the ring.
  void write(Reply& reply, const Receipt& receipt) const;

 private:
  std::shared_ptr<const api::Core> core_;
  std::shared_ptr<const User> user_;
  PaymentId id_;
  std::optional<uint32_t> slot_;
};
// Null unless the request has the option BALANCES.
using WantedBalances = std::shared_ptr<const ReceiptBalances>;

// `group` is the group of its position in a sharded deployment, and otherwise 0.
void write_receipt(Reply& reply, const Receipt& receipt, Level level, uint32_t group,
                   const WantedBalances& balances);

Result<void> answer_payment(Call& call, const Result<Receipt>& receipt,
                            const WantedBalances& balances);

// Answers an order of which this group does not serve all accounts: with the id's first answer, or
// by a promise, once the crossing that it begins or finds has ended.
Result<void> answer_across(Call& call, const sharding::Order& order,
                           const WantedBalances& balances);

// Has the request answered when `outcome` can tell what became of the payment that it forwarded.
void answer_forwarded_payment(Call& call, std::function<Result<Receipt>()> outcome,
                              const WantedBalances& balances);

}  // namespace casbook::gateway
