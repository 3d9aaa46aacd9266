// Runs a request, and determines when its answer may be sent.
#pragma once

#include "gateway/commands/service.h"

namespace casbook::gateway {

// Leaves the answer in `reply`. Returns nothing if the request is postponed: it has changed
// nothing, and is to be dispatched again before any later one of this client.
std::optional<Condition> dispatch(Service& service, Client& client, Words words, Reply& reply);

}  // namespace casbook::gateway
