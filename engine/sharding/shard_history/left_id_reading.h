// Finds the payment IDs that other groups fetch after their conversion: protocol/left_ids.h.
#pragma once

#include "shard_history/group_history.h"

namespace casbook::sharding {

// Precondition: this book is the keeper of the request's group.
// Errors: backpressure while this host fetches records; those of the history and the ID runs.
Result<LeftIds> read_left_ids(history::BookHistory& history, const ReadLeftIds& request);

}  // namespace casbook::sharding
