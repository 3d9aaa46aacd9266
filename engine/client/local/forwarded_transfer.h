// Turns a resolved transfer into a call for the leader, and the leader's answer into its own.
#pragma once

#include "api/forward/caller.h"
#include "client/local/local_transfer.h"

namespace casbook::client {

// Refuses a request that breaks the limits, because it cannot be encoded. Errors: bad_argument.
Result<void> check_forwardable(LocalTransfer& transfer);
// Returns whether a RequestsCall can carry the transfer.
bool can_share_call(const LocalTransfer& transfer);
Result<AnyAnswer> read_receipt(const LocalTransfer& transfer, Result<Receipt>& receipt);

// These two are for a transfer that has a call of its own.
api::Bytes encode_lone_call(LocalTransfer& transfer);
Result<AnyAnswer> read_lone_answer(LocalTransfer& transfer, const api::ForwardedCall& done);

}  // namespace casbook::client
