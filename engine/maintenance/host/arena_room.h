// Memory and descriptors for a second file of the book: a node that has led builds its arena anew.
#pragma once

#include <functional>

#include "arena/arena.h"

namespace casbook::daemon {

// Returns the memory that a book of this plan takes, or 0 if the plan is invalid.
uint64_t count_book_bytes(const arena::CreateRequest& book, arena::Doublings doublings = {});
// Errs towards room: the allocation has the last word.
bool has_room(const std::string& directory, uint64_t bytes);
// Raises the trouble `room_for_one_book` where a second file like this would not fit, or clears it.
void report_room_for_second(const arena::Mapping& mapping, const std::string& directory);
// Plans the least book that takes the sessions of `book`, with its name and rights.
Result<arena::CreateRequest> plan_stand_in(const arena::CreateRequest& book);
// Waits until the book would fit, with the trouble `no_room_for_book` where that takes long. False:
// `must_stop` said so.
bool await_room(const arena::CreateRequest& book, arena::Doublings doublings,
                const std::function<bool()>& must_stop);

// Returns whether a call failed because the process or the system had no free descriptor.
bool lacks_descriptor(const Error& error);
// Repeats `step` while it fails for want of a descriptor, with the trouble
// `no_descriptor_for_book`. A step that fails has changed nothing. Errors: the step's others;
// wait_cancelled: `must_stop` said so, or the daemon is told to stop.
Result<void> retry_for_descriptor(const std::function<Result<void>()>& step,
                                  const std::function<bool()>& must_stop);

}  // namespace casbook::daemon
