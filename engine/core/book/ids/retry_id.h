// The ID under which `casbook apply --retry-refused` pays an order whose own ID has a recorded
// refusal. Retry IDs may never change, because books have stored them.
#pragma once

#include <string_view>

#include <casbook/payment.h>

namespace casbook::book {

constexpr std::string_view kRetrySuffix = "~retry";

// Returns ID~retry if that has at most 40 bytes and the ID carries no time. Otherwise it returns a
// UUID from a hash of the ID. That carries the ID's time, so the book never pays it twice either.
PaymentId make_retry_id(const PaymentId& id);

// Returns whether this use of an ID is a refusal that a retry may have made good.
inline bool may_be_retried(const PaymentInfo& use) {
  return !use.executed && use.refusal != Code::outcome_unknown && use.refusal != Code{};
}

}  // namespace casbook::book
