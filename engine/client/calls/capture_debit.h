// Completes a capture that has only credits, with the debit of its hold's account.
//
//   ReadHold --hold_missing--> FindPayment of the hold --not found--> the capture's refusal
//       '--------------------------------'--> the debit
//
// The second read serves a late retry, whose hold the book has already dropped. The debit comes
// before the credits, as with the command, so either can repeat the other's capture.
#pragma once

#include "client/calls/backend.h"

namespace casbook::client {

// Returns the read for the first capture that lacks its debit.
AnyRequest make_hold_lookup(const AnyRequest& request);

// What follows a read. If neither is set, the request has got that debit, or a refusal.
struct AfterHoldLookup {
  std::optional<AnyRequest> next_lookup{};
  Ended outcome{};
};
AfterHoldLookup apply_hold_lookup(const Request& lookup, Request& request);

}  // namespace casbook::client
