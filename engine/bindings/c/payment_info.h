// Converts postings, the terms of requests, and records of payments between C and C++.
#pragma once

#include "c/boundary.h"

namespace casbook::bindings {

// These throw bad_argument for what the book could not represent, and leave the rest to the book.
Posting posting_of(const HandleTable& handles, const casbook_posting& posting);
PaymentTerms terms_in(const HandleTable& handles, const casbook_request& request);
PaymentInfo original_of(const HandleTable& handles, const casbook_payment_info& theirs);

casbook_payment_info info_for_c(HandleTable& handles, const PaymentInfo& info);

inline std::chrono::milliseconds hold_ttl_of(int64_t ttl_ms) {
  return ttl_ms == CASBOOK_FOREVER ? kHoldForever : std::chrono::milliseconds(ttl_ms);
}

}  // namespace casbook::bindings
