// Does for a request without STAMP what the client does for its own: stamps it, and ends the
// earlier attempts of its ID before a decline is sent.
#pragma once

#include "gateway/payments/submission.h"

namespace casbook::gateway {

// Returns the stamp for a first attempt on this host.
Position choose_stamp(const Call& call, std::span<const PaymentId> ids);
// Returns the stamp for another attempt, if the last was stale and the request is still open.
std::optional<Position> renew_stamp(const Call& call, const PaymentId& id, const Error& refusal);

// Runs `attempt`, which resolves and sends the members, until its answer is final.
// Precondition: the call has entered the book.
Result<void> run_finally(Submission& sent, const std::function<Result<void>()>& attempt);

// Tells a client that has sent no stamp what the refusal of one means.
Error explain_stale_stamp(Error refusal);

}  // namespace casbook::gateway
