// A request that waits for an element or a payment. It stays postponed, and is run again when it is
// called by another request or by the watch (wait_watch.h).
#pragma once

#include "gateway/commands/call.h"
#include "gateway/locks/wait_watch.h"

namespace casbook::gateway {

struct WaitRequest {
  std::string lease{};
  std::chrono::milliseconds time{};
  Reply& (Reply::*write_nothing)() = &Reply::nil;
  Awaited awaited = Awaited::element;
};

// Parses "ms" or "forever".
Result<void> parse_wait(std::string_view word, std::chrono::milliseconds& into);

// Runs `attempt` until it fails or answers something other than nil, or until the time is over.
// Its argument says whether the request may take what is free. Errors also: wait_cancelled.
Result<void> wait_in_line(Call& call, const WaitRequest& request,
                          const std::function<Result<void>(bool is_first)>& attempt);

}  // namespace casbook::gateway
