// A forwarded call names accounts only by their indexes, so its caller has to check their stamps.
// Its own file can do that for the leader only if the openings are durable.
#pragma once

#include "api/forward/caller.h"

namespace casbook::api {

// Returns a file in which each of the handles is stale exactly if it is stale on the leader. If the
// present file cannot tell, this waits until the host has caught up.
// It fails as ForwardedCall::outcome() does.
Result<std::shared_ptr<Core>> settle_handles(BookAccess::Impl& book,
                                             std::span<const Payment> payments,
                                             const CallOptions& options);
Result<std::shared_ptr<Core>> settle_handles(BookAccess::Impl& book, Account account,
                                             const CallOptions& options);

}  // namespace casbook::api
