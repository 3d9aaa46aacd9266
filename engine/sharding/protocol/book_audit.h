// One group's part in the audit of a sharded deployment. Neither function writes to the book.
#pragma once

#include "api/core.h"
#include "protocol/messages.h"

namespace casbook::sharding {

// Runs Book::audit(), and checks that accounts in other groups' slots have no money here. That
// check is valid only while the book takes part in no move.
Result<BookReport> audit_book(const api::Core& core);

TransitReport read_transit(const api::Core& core, bool lists_crossings);

}  // namespace casbook::sharding
