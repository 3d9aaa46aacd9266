// For programs that read the journal themselves, and want only the record ring from the library.
#pragma once

#include <casbook/book.h>

namespace casbook::api {

// Returns only those payments of the account that the ring has.
Result<std::vector<HistoryLine>> read_recent_history(const Book& book, Account account,
                                                     Position from, uint32_t count_max);

// Returns whether a refund of `id` may have got this refusal only because the original payment has
// left the ring.
bool needs_history(const Book& book, const PaymentId& id, const Error& refusal);

}  // namespace casbook::api
