// Carries out one forwarded call in a session of the leader, at the level `memory`.
#pragma once

#include <functional>
#include <stop_token>

#include "api/forward/calls.h"
#include "base/error.h"

namespace casbook::api {

struct CallContext;
using ExecuteBatch =
    std::function<Result<BatchCall::Answer>(std::string_view bytes, const CallContext&)>;

struct CallContext {
  Session& session;  // of a book that is pinned to the leader's file
  base::CallHead head;
  // Only with this may the call wait for a lease. A stop request cancels the wait.
  std::optional<std::stop_token> may_wait{};
  bool* has_granted = nullptr;  // is set if the call has acquired a lease, or applied its step
  bool follows_held_up_call = false;
  const ExecuteBatch* execute_batch = nullptr;
};

enum class CallEnd {
  answered,
  committed,  // The answer shows only what the call itself has committed.
  held_up,    // It keeps its order, and was not carried out.
  must_wait,  // Nothing was done. Run it again in a thread that may wait.
  lost_lead,  // The book takes no commits. A batch may have been paid in part.
};

// Returns whether the same transfer could be carried out a moment later, with a new stamp.
inline bool is_held_up(const Error& error) {
  return error.code == Code::backpressure || error.reason == base::Reason::stale_stamp;
}

// Turns a refusal that says nothing about an earlier attempt into outcome_unknown, if there was
// such an attempt. The caller does not know of it, and would conclude that nothing was done.
Error in_view_of_attempts(const Error& refusal, const base::CallHead& head);

// Appends the encoded answer, if there is one.
CallEnd run_call(const CallContext& context, const AnyCall& call, Bytes& answer);

}  // namespace casbook::api
