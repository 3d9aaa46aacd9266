// Checks memory and descriptors for a second file of the book, which a former leader may rebuild.
#pragma once

#include <functional>
#include <optional>

#include "arena/arena.h"

namespace casbook::daemon {

// Returns the memory that a book of this plan takes, or 0 if the plan is invalid.
uint64_t count_book_bytes(const arena::CreateRequest& book, arena::Doublings doublings = {});
// Returns true if in doubt, since the allocation itself is the final check.
bool has_room(const std::string& directory, uint64_t bytes);
// Raises the trouble `room_for_one_book` if a second file of this size would not fit, or clears it.
// With `foreseen`, both files have the size that the book will have after those doublings.
void report_room_for_second(const arena::Mapping& mapping, const std::string& directory,
                            std::optional<arena::Doublings> foreseen = {});
// Plans the smallest book with the name, permissions and number of sessions of `book`.
Result<arena::CreateRequest> plan_stand_in(const arena::CreateRequest& book);
// Waits until the book would fit, and raises the trouble `no_room_for_book` after a second. Returns
// false if `must_stop` ended the wait.
bool await_room(const arena::CreateRequest& book, arena::Doublings doublings,
                const std::function<bool()>& must_stop);

// Returns whether a call failed because the process or the system had no free descriptor.
bool lacks_descriptor(const Error& error);
// Repeats `step` while it lacks a descriptor, and raises `no_descriptor_for_book` meanwhile. A
// failed step must change nothing. Returns the step's other errors, or wait_cancelled on a stop.
Result<void> retry_for_descriptor(const std::function<Result<void>()>& step,
                                  const std::function<bool()>& must_stop);

}  // namespace casbook::daemon
