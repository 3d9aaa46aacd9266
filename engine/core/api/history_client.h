// The library's end of history_protocol.h.
#pragma once

#include <functional>

#include "api/history_protocol.h"
#include "log/record.h"

namespace casbook::api {

// Sends the request and the `call` after it, again if the daemon is busy, and waits for the reply.
// Errors: not_served, wait_timeout, no_permission, book_moved, and those of the daemon's search.
Result<HistoryReply> ask_history(const Core& core, HistoryRequest request,
                                 std::chrono::milliseconds timeout,
                                 std::span<const uint64_t> call = {});

// Errors: damaged if the reply does not consist of whole records.
Result<void> read_reply(const HistoryReply& reply,
                        const std::function<void(const log::Record&)>& visit);

}  // namespace casbook::api
