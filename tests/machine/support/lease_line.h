// Checks the order in which a healthy site serves the waiters for one lease.
#pragma once

#include "machine/support/lease_model.h"

namespace casbook::machine {

// What happens after all waiters have joined the line. Only `leader_killed` may change their order.
enum class LineFault { none, waiter_paused, waiter_killed, leader_killed, count };

// Lets waiters of all kinds join a line one after another, and then releases the lease. Its first
// holder at once asks for it again. Fails unless each is served in its turn, and without delay.
void check_lease_line(Site& site, Gateways& gateways, LeaseModel& model, LineFault fault);

}  // namespace casbook::machine
