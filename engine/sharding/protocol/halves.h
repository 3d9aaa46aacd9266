// The halves of payments across groups, as the groups' records have them. After one group has lost
// data, the other halves say what it lacks.
#pragma once

#include "protocol/messages.h"

namespace casbook::sharding {

// Returns the half that a record has executed, if it is one that `request` asks for.
std::optional<Half> read_half(const api::Core& core, const log::Record& record,
                              const ListHalves& request);

// Returns whether the half tells all that the other group has booked. A debit always does. A credit
// that release 0.3 has recorded does only if the content hash proves a plain payment from its payer
// to its payee.
bool determines_other_half(const Half& half);

// Asks a group for all pages of a list.
Result<Halves> ask_for_halves(Link& link, uint64_t cluster, uint32_t group, ListHalves request,
                              std::chrono::milliseconds timeout);

}  // namespace casbook::sharding
