// The rules that say whether a request is tried again, and how it ends.
#pragma once

#include "client/calls/backend.h"

namespace casbook::client {

Stage first_stage_of(const AnyRequest& request);
// Returns whether the cause of the error ends without any action by the caller.
bool is_temporary(const Error& error);
// Precondition of these two: the attempt is not handed on.
bool must_retry(const Try& attempt);
Resolution resolve(const AnyRequest& request, const Try& attempt, Doubt doubt);

// Returns how long an attempt may wait for the history. That grows, so a long search succeeds.
std::chrono::milliseconds search_time_of(const Errand& errand);
// Returns outcome_unknown if the book may forget the ID of an earlier attempt before the next one.
Result<void> check_window(const Errand& errand, std::chrono::milliseconds window, int64_t boot_ns);

// Returns level_unavailable if the book cannot offer the level even while its daemons run.
Result<void> check_level_offered(Level level, Level best, bool is_replicated);

inline Error client_closed() {
  return {.code = Code::wait_cancelled,
          .detail = "the client is closed",
          .reason = base::Reason::retry_useless};
}

inline Resolved<AnyAnswer> unresolved(Error error) {
  return {std::move(error), Resolution::unresolved};
}

}  // namespace casbook::client
