// The answer to a payment, also to one that has to cross to another group first.
#pragma once

#include "gateway/commands/call.h"
#include "protocol/orders.h"

namespace casbook::gateway {

Result<void> answer_payment(Call& call, const Result<Receipt>& receipt);

// Answers an order of which this group does not serve all accounts: with the id's first answer, or
// by a promise, once the crossing that it begins or finds has ended.
Result<void> answer_across(Call& call, const sharding::Order& order);

// Has the request answered when `outcome` can tell what became of the payment that it forwarded.
void answer_forwarded_payment(Call& call, std::function<Result<Receipt>()> outcome);

}  // namespace casbook::gateway
