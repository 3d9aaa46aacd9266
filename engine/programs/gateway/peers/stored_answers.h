// The answers to other groups, and to `casbook groups`, that come from this host's disk. Blocking.
#pragma once

#include "gateway/protocol/config.h"
#include "protocol/messages.h"

namespace casbook::gateway {

// Returns a source that has the ring, the journal and the archive.
book::RecordSource records_in_history(std::shared_ptr<api::Core> core);

Result<sharding::FoundPayment> find_recorded_payment(const GatewayConfig& config,
                                                     const sharding::FindPayment& request,
                                                     std::chrono::milliseconds timeout);

// Precondition: sharding::is_slow().
Result<sharding::Answer> answer_slow_request(const GatewayConfig& config,
                                             const std::shared_ptr<api::Core>& core,
                                             const sharding::Request& request);

}  // namespace casbook::gateway
