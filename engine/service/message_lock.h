// How runs of `casbook apply` take turns with pain.001 messages and batches, so that two versions
// of a file never both find an order unpaid. Tables and imports take the same turns.
//
// A run holds the lease kMessageLease, whose token guards its payments. A run of release 0.3 on the
// book's host locks a byte of the book's file instead. Each kind of run takes its own lock first
// and then looks for the other kind, so at least one of two runs sees the other.
#pragma once

#include <string>

#include "arena/os_file.h"
#include "book/file_block.h"

namespace casbook::service {

using book::kMessageLease;
constexpr const char* kWaitingForMessage =
    "waiting for another casbook apply, which may be paying the same message";

// Returns whether such a run on this host has locked any message. Errors: io_error, no_permission.
Result<bool> is_any_message_locked(const std::string& book_path);

}  // namespace casbook::service
