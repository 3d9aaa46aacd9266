// Tells an end of an ID's attempts from other commits that have raised its floor
// (attempt_floors.h).
#pragma once

#include "book/pay/attempt_floors.h"

namespace casbook::book {

// Returns whether the ID's attempts were ended after that position. While the ring has the commits
// since then, it invents no end, and overlooks one only if all four of the ID's buckets were
// written again. After that, it rarely invents one, and three buckets are enough to hide one.
bool shows_ended_attempts(const commit::Store& store, const Tables& tables, const PaymentId& id,
                          Position after);

}  // namespace casbook::book
