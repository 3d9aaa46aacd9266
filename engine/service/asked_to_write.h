// Prepares a command that changes a book, which may be a follower's.
#pragma once

#include <casbook/book.h>
#include <casbook/session.h>

namespace casbook::service {

// On a follower, waits until the book has all that the cluster has acknowledged. A command that
// writes there has to find the holds, leases and payments that it names.
Result<void> catch_up_if_following(const Book& book, std::chrono::milliseconds timeout);

// A book that this process may change, and its session.
struct Writer {
  Book book;
  Session session;
};
Result<Writer> open_writer(const std::string& book, const std::string& directory,
                           std::chrono::milliseconds timeout = Until{}.timeout);

// Waits through an election. Returns true when this host leads, is alone, or has all that the
// leader has acknowledged, and false at that time.
bool await_leading(const Book& book, std::chrono::steady_clock::time_point until);

}  // namespace casbook::service
