// The locks by which runs of `casbook apply` keep out of each other's pain.001 messages: two
// versions of a file must not both find a transfer unpaid.
//
// A run on the book's host locks a byte of the book's file for each message. A run through a
// gateway, or on a host that forwards, holds the lease kMessageLease. Each kind of run takes its
// own lock first and then looks for the other kind, so at least one of two runs sees the other.
#pragma once

#include <string>
#include <string_view>
#include <unordered_set>

#include "arena/os_file.h"

namespace casbook::service {

constexpr std::string_view kMessageLease = "casbook.apply.pain.001";
constexpr const char* kWaitingForMessage =
    "waiting for another casbook apply, which may be paying the same message";

// Waits until no other run on this host works on one of the messages. The lock is held until the
// returned file is closed, also in forked workers, and the kernel releases it when they die.
// Errors: io_error, no_permission.
Result<arena::OsFile> lock_messages(const std::unordered_set<uint64_t>& message_tags,
                                    const std::string& book_path);
// Returns whether a run on this host has locked any message. Errors: the same.
Result<bool> is_any_message_locked(const std::string& book_path);

}  // namespace casbook::service
