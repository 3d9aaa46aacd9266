// One group's part in the audit of a cluster. Both only read.
#pragma once

#include "api/core.h"
#include "protocol/messages.h"

namespace casbook::sharding {

// Book::audit(), and that accounts of other groups' slots have no money here. The second holds
// while the book is in no move.
Result<BookReport> audit_book(const api::Core& core);

TransitReport read_transit(const api::Core& core, bool lists_crossings);

}  // namespace casbook::sharding
