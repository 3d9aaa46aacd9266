// Holds as they are printed.
#pragma once

#include <casbook/hold.h>

#include "service/names.h"
#include "shared/output.h"

namespace casbook::cli {

// Without `as_json`, the remaining time is in words.
Json hold_json(const HoldInfo& hold, service::Names& names, bool as_json);

}  // namespace casbook::cli
