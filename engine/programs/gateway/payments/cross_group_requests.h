// Requests that need another group: payments with a credit there, and refunds of payments that
// have crossed groups or whose accounts have moved.
#pragma once

#include "crossing/order.h"
#include "gateway/payments/submission.h"

namespace casbook::gateway {

// Precondition of all: the call has a slot, and the request's names are resolved.

bool has_posting_elsewhere(Call& call, const NamedRequest& request);
sharding::Order order_of(Call& call, const NamedRequest& request);

// Answers with the ID's first answer, or by a promise, once the crossing that it begins or finds
// has ended.
Result<void> answer_across(Call& call, const sharding::Order& order, const WantedDetails& details);

// Returns whether the ring has the refund's payment, with all its accounts in this group.
bool is_refund_within_group(Call& call, const NamedRequest& request);
// Answers a refund whose payment may be in the history of any group. Returns nothing, and has done
// nothing, if no group has a payment that it can refund.
std::optional<Result<void>> try_refund_across(Submission& sent);

// Returns group_unavailable if a step of a hold was refused because a capture of that hold is
// crossing to a group that is down. Returns any other refusal as it is.
Error explain_crossing_capture(Call& call, const NamedRequest& request, const Error& refusal);

}  // namespace casbook::gateway
