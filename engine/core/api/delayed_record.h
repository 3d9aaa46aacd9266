// Tells a record that will be readable again from one that is gone.
#pragma once

#include "api/payment_search.h"

namespace casbook::api {

// Returns whether a passing failure has kept the record of a payment from being read.
inline bool is_record_delayed(const FoundPayment& found) {
  const std::optional<Error>& cause = found.record_error;
  return cause &&
         (code_is_transient(cause->code) || cause->reason == base::Reason::fetching_history);
}

}  // namespace casbook::api
