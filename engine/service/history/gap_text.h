// The gaps of a host's history, in words for an operator.
#pragma once

#include "history/past.h"

namespace casbook::service {

// Names what this host lacks, and what to do. Returns "" if it lacks nothing.
std::string describe_gaps(past::Past& past);
// Adds that to past_missing.
Error explain_past(past::Past& past, Error error);

}  // namespace casbook::service
