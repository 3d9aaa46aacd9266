// Tells an end of an ID's attempts from other commits that have raised its floor
// (attempt_floors.h).
#pragma once

#include "book/pay/attempt_floors.h"

namespace casbook::book {

// Returns whether the ID's attempts were ended after that position. It hardly ever invents an end,
// but overlooks one if later commits have written three of the ID's four buckets.
bool shows_ended_attempts(const commit::Store& store, const Tables& tables, const PaymentId& id,
                          Position after);

}  // namespace casbook::book
