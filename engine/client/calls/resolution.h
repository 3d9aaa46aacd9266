// The rules that say whether a request is tried again, and how it ends.
//
//   attempt --refusal that is not recorded--> end the earlier attempts --ID unused--> declined
//      ^------------------- ID used, for the first time -------'
#pragma once

#include "book/accounts/slot_check.h"
#include "client/calls/backend.h"
#include "service/requests/refusal_codes.h"

namespace casbook::client {

using service::is_temporary;
// Returns an attempt with that verdict, unless its error is temporary.
Attempt make_attempt(Result<AnyAnswer> result, Verdict verdict = Verdict::answered);
// Returns how the last attempt ends the request, or prepares the request for another one.
Ended resolve(Request& request);

// The ID whose floor ends the attempts of a request. A list commits as a whole, so one is enough.
struct FloorKey {
  PaymentId id;
  std::optional<AccountId> payer;

  book::PayerSlot slot() const { return payer ? book::PayerSlot(slot_of(*payer)) : std::nullopt; }
};
// Returns nothing unless the request has a valid payment ID.
std::optional<FloorKey> find_floor_key(const AnyRequest& request);

// Returns how long an attempt may wait for the history. That grows, so a long search succeeds.
std::chrono::milliseconds search_time_of(const Request& request);
// Returns level_unavailable if the book cannot offer the level even while its daemons run.
Result<void> check_level_offered(Level level, Level best);

inline Error without_retry(Error error) {
  error.reason = base::Reason::retry_useless;
  return error;
}

inline Error client_closed() {
  return without_retry(base::error_of(Code::wait_cancelled, "the client is closed"));
}

inline Resolved<AnyAnswer> unresolved(Error error) {
  return {std::move(error), Resolution::unresolved};
}

}  // namespace casbook::client
