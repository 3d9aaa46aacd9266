// What is said to somebody who wants to change a book that follows another host's.
#pragma once

#include <casbook/book.h>
#include <casbook/session.h>

namespace casbook::service {

// `error`, or not_leader with who leads, where something was missing in a book that follows: the
// leader may have it.
Error asked_to_write(const Book& book, const Error& error);

// On a follower that forwards, waits until the book has all that the cluster has acknowledged. A
// command that writes there has to find the holds, leases and payments that it names.
Result<void> catch_up_if_forwarding(const Book& book, std::chrono::milliseconds timeout);

// A book that this process may change, and its session.
struct Writer {
  Book book;
  Session session;
};
Result<Writer> open_writer(const std::string& book, const std::string& directory,
                           std::chrono::milliseconds timeout = Until{}.timeout);

// Waits through an election. Returns true when this host leads or is alone; false as soon as
// another host leads, or at that time. On a host that forwards, it returns true as soon as the book
// has all that the leader has acknowledged.
bool await_leading(const Book& book, std::chrono::steady_clock::time_point until);

}  // namespace casbook::service
