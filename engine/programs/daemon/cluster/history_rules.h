// Decides from the members' stored ranges which records are lost, and which a removal would lose
// (node/PROTOCOL.md, section 25). It uses neither sockets nor files.
#pragma once

#include "history/holdings.h"

namespace casbook::daemon {

// The stored ranges of some members. A member that has not answered has none.
using MemberRanges = std::vector<std::optional<history::StoredRanges>>;

// Returns this host's gaps that no member can fill.
history::RangeSet find_absent_records(const history::StoredRanges& own, const MemberRanges& others);
// Returns the LSN up to which an operator has dropped the history, and no member has it any more.
uint64_t find_dropped_lsn(const history::StoredRanges& own, const MemberRanges& others);
// Returns the records of which `leaving` has, or may have, the last sound copy.
history::RangeSet find_last_copies(const std::optional<history::StoredRanges>& leaving,
                                   const MemberRanges& remaining);

}  // namespace casbook::daemon
