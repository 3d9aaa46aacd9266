// For a caller that waits in slices, and adds the whole wait to the book's histogram itself.
#pragma once

#include "api/core.h"

namespace casbook::api {

// Works like wait_held(), but leaves the histogram alone.
Result<void> wait_unmeasured(const Core& core, Position position, Level level,
                             std::chrono::milliseconds timeout);
// Adds a wait for `durable` that ends now.
void record_wait(const Core& core, int64_t began_ns);

}  // namespace casbook::api
