// Memory for a second file of the book: a node that has led builds its arena anew.
#pragma once

#include <functional>

#include "arena/arena.h"

namespace casbook::daemon {

// Errs towards room: the allocation has the last word.
bool has_room(const std::string& directory, uint64_t bytes);
// Raises the trouble `room_for_one_book` where a second file like this would not fit, or clears it.
void report_room_for_second(const arena::Mapping& mapping, const std::string& directory);
// Plans the least book that takes the sessions of `book`, with its name and rights.
Result<arena::CreateRequest> plan_stand_in(const arena::CreateRequest& book);
// Waits until the book would fit, with the trouble `no_room_for_book` where that takes long. False:
// `must_stop` said so.
bool await_room(const arena::CreateRequest& book, const std::function<bool()>& must_stop);

}  // namespace casbook::daemon
