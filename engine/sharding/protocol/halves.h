// The halves of payments across groups, as the groups' records have them. After one group has lost
// data, the other halves say what it lacks.
#pragma once

#include "protocol/messages.h"

namespace casbook::sharding {

// Returns the half that a record has executed, if it is one that `request` asks for.
std::optional<Half> read_half(const api::Core& core, const log::Record& record,
                              const ListHalves& request);

// Asks a group for all pages of a list.
Result<Halves> ask_for_halves(Link& link, uint64_t cluster, uint32_t group, ListHalves request,
                              std::chrono::milliseconds timeout);

}  // namespace casbook::sharding
