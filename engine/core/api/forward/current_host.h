// A host of a cluster may report a payment as missing only if its book is current.
#pragma once

#include <casbook/book.h>

namespace casbook::api {

// A writer that forwards catches up with the leader, and has to repeat its search afterwards. Any
// other caller relies on Book::staleness(). Errors: not_leader.
Result<void> confirm_current(const Book& book, std::chrono::milliseconds timeout);

}  // namespace casbook::api
