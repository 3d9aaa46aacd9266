// Makes a refusal final although the book has not recorded it, by ending the earlier attempts of
// its ID (book/pay/attempt_floors.h). The ID stays unused.
#pragma once

#include "api/session_impl.h"

namespace casbook::api {

// Returns whether the book has judged a request and refused it, and has left its ID unused.
bool is_unrecorded_decline(const Error& error);

// Returns the error to report for a refused request, whose first payment is `first`. Returns
// nothing if its ID has an answer by now, so that the request has to run once more. `slot` is the
// one by which a gateway has routed the request. It commits on this host, at the level `memory`.
std::optional<Error> finish_refusal(SessionAccess::Impl& session, const Payment& first,
                                    book::PayerSlot slot, Error refusal);

// Does the same for separate payments, and runs them once more itself.
void finish_refusals(SessionAccess::Impl& session, std::span<const Payment> payments,
                     std::span<Result<Receipt>> answers);

// Returns the answer of `attempt`, which is final if it is a decline and `is_wanted`.
template <class Attempt>
auto attempt_finally(bool is_wanted, SessionAccess::Impl& session, const Payment& first,
                     Attempt attempt) -> decltype(attempt()) {
  auto answer = attempt();
  if (answer || !is_wanted) return answer;
  if (auto refusal = finish_refusal(session, first, {}, answer.error())) return *refusal;
  return attempt();
}

// Returns whether a call with this timeout takes part in forwarding. An earlier attempt of its
// request may then be on its way from any host. A caller that gives a stamp ends those itself.
inline bool must_end_attempts(const SessionAccess::Impl& session,
                              std::chrono::milliseconds timeout) {
  return session.forwards() && timeout.count() > 0 && !session.place->writer.stamp().is_set();
}

}  // namespace casbook::api
