// Turns a resolved transfer into a call for the leader, and the leader's answer into its own.
#pragma once

#include "api/forward/caller.h"
#include "client/local/local_transfer.h"

namespace casbook::client {

Result<api::CallPtr> forward_transfer(LocalTransfer& transfer, api::Caller& caller,
                                      api::CallOptions options);
Result<AnyAnswer> read_forwarded(LocalTransfer& transfer, const api::ForwardedCall& done);

}  // namespace casbook::client
