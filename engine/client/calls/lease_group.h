// Several leases that a program holds as one.
#pragma once

#include "client/calls/holding.h"

namespace casbook::client {

// Returns the only member, or a lease that shows the worst state of its members. When one of them
// ends, the others are released, because a holder that has lost its lock may never unlock it.
// Precondition: there is at least one member, and all belong to the same client.
HeldLease join_leases(std::vector<HeldLease> members);

}  // namespace casbook::client
