// The library's end of history_protocol.h.
#pragma once

#include <functional>

#include "api/history_protocol.h"
#include "api/subscription_pages.h"
#include "log/record.h"

namespace casbook::api {

// Ends this thread's waits for the daemon with wait_cancelled, once a stop is requested.
void stop_searches_with(std::stop_token stop);

// Sends the request and the `call` after it, again if the daemon is busy, and waits for the reply.
// Errors: not_served, wait_timeout, no_permission, book_moved, and those of the daemon's search.
Result<HistoryReply> ask_history(const Core& core, HistoryRequest request,
                                 std::chrono::milliseconds timeout,
                                 std::span<const uint64_t> call = {});

// Returns what the accounts held at a position, from the ring or else from the daemon.
Result<HeldBalances> ask_held(const Core& core, std::span<const Account> accounts, Position at,
                              std::chrono::milliseconds timeout);

// Errors: damaged if the reply does not consist of whole records.
Result<void> read_reply(const HistoryReply& reply,
                        const std::function<void(const log::Record&)>& visit);

}  // namespace casbook::api
