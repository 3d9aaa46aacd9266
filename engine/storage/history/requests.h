// Answers the library's requests about the history (api/history_protocol.h).
#pragma once

#include <functional>

#include "api/history_protocol.h"

namespace casbook::past {

// The request is input. Blocks until the answer is complete, or soon after `must_stop` is true.
// Errors: bad_argument, format_newer, book_moved, payment_missing, past_missing,
// wait_timeout, those of Past::open() and of reading.
Result<api::HistoryReply> answer_request(const std::string& book, const std::string& directory,
                                         const api::HistoryRequest& request,
                                         const std::function<bool()>& must_stop);

}  // namespace casbook::past
