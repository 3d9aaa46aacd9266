// `apply` on a host of a group: it pays only while that host leads, or forwards to a leader.
#pragma once

#include <chrono>
#include <string>

#include <casbook/book.h>

namespace casbook::cli {

// Waits through an election. Returns true when this host leads or is alone; false as soon as
// another host leads, or at that time. On a host that forwards, it returns true as soon as the book
// has all that the leader has acknowledged.
bool await_leading(const Book& book, std::chrono::steady_clock::time_point until);

// Returns who leads, or where to look for the leader, and what to do.
std::string explain_leader(const std::string& book, const std::string& directory);

}  // namespace casbook::cli
