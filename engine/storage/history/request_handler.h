// Answers the library's requests about the history (api/history_protocol.h).
#pragma once

#include <functional>

#include "api/history_protocol.h"
#include "history/catalog.h"

namespace casbook::history {

// The request and the `call` that followed it are input. Blocks until the answer is complete, or
// soon after `must_stop` is true. Errors: bad_argument, format_newer, book_moved, payment_missing,
// past_missing, wait_timeout, any error of Catalog::list() or reading.
Result<api::HistoryReply> answer_request(const std::shared_ptr<Catalog>& catalog,
                                         const api::HistoryRequest& request,
                                         std::span<const uint64_t> call,
                                         const std::function<bool()>& must_stop);

}  // namespace casbook::history
