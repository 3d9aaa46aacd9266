// A host of a cluster may report something as missing only if its book is current.
#pragma once

#include <casbook/book.h>

namespace casbook::api {

// A writer that forwards catches up with the leader, and has to repeat its search afterwards. Any
// other caller relies on Book::staleness(). Errors: not_leader.
Result<void> confirm_current(const Book& book, std::chrono::milliseconds timeout);

// Returns the error of a plain read. If it says that something is missing, and the host is stale,
// it becomes not_leader.
Error doubt_absence(const Book& book, const Error& error);

}  // namespace casbook::api
