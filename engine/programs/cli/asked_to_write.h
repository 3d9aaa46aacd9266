// What is said to somebody who wants to change a book that follows another host's.
#pragma once

#include <casbook/book.h>

namespace casbook::cli {

// `error`, or not_leader with who leads, where something was missing in a book that follows: the
// leader may have it.
Error asked_to_write(const Book& book, const Error& error);

// On a follower that forwards, waits until the book has all that the cluster has acknowledged. A
// command that writes there has to find the holds, leases and payments that it names.
Result<void> catch_up_if_forwarding(const Book& book, std::chrono::milliseconds timeout);

}  // namespace casbook::cli
