// The order service: submits the payments of customers in durable batches, and some of them twice.
#pragma once

#include "demo/board.h"

namespace casbook::demo {

// Runs in a process of its own until the board says stop. Returns the exit status: 0, or 1 after an
// unexpected answer, which it prints on standard error.
int run_order_service(const Setting& setting);

}  // namespace casbook::demo
