// Holds as they are printed.
#pragma once

#include <casbook/client_answers.h>

#include "shared/output.h"

namespace casbook::cli {

inline Amount held_by(const client::HoldView& hold) {
  return HoldInfo{.state = hold.state, .amount = hold.amount, .captured = hold.captured}.held();
}

// Without `as_json`, the remaining time is in words.
Json hold_json(const client::HoldView& hold, bool as_json);

}  // namespace casbook::cli
