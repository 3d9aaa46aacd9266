// Decides from the members' holdings which records are lost, and which a removal would lose
// (node/PROTOCOL.md, section 25). It uses neither sockets nor files.
#pragma once

#include "history/holdings.h"

namespace casbook::daemon {

// The holdings of some members. A member that has not answered has none.
using MemberHoldings = std::vector<std::optional<past::Holdings>>;

// Returns this host's gaps that no member can fill.
past::RangeSet find_absent_records(const past::Holdings& own, const MemberHoldings& others);
// Returns the LSN up to which an operator has dropped the history, and no member has it any more.
uint64_t find_dropped_lsn(const past::Holdings& own, const MemberHoldings& others);
// Returns the records of which `leaving` has, or may have, the last sound copy.
past::RangeSet find_last_copies(const std::optional<past::Holdings>& leaving,
                                const MemberHoldings& remaining);

}  // namespace casbook::daemon
