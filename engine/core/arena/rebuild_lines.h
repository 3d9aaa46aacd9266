// What a cluster's daemon tells callers while this host's book is being rebuilt and catches up.
//
// The words lie in the padding of the first line of ForwardingLines, so files of all formats have
// them. They are 0 until the daemon writes them, and a value stays true for ever.
#pragma once

#include "arena/mapping_access.h"

namespace casbook::arena {

struct RebuildLines {
  base::AtomicU64 committed;   // a position that is durable in the cluster, and may not be here yet
  base::AtomicU64 undone_lsn;  // this file's records from this LSN on are undone
};
constexpr uint64_t kRebuildLinesOffset = 48;  // within ForwardingLines
static_assert(offsetof(ForwardingLines, is_leader_older) < kRebuildLinesOffset &&
              kRebuildLinesOffset + sizeof(RebuildLines) <= offsetof(ForwardingLines, current_ms));

inline RebuildLines& rebuild_lines_of(const Mapping& mapping) {
  auto* const first = reinterpret_cast<std::byte*>(&mapping.forwarding());
  return *reinterpret_cast<RebuildLines*>(first + kRebuildLinesOffset);
}

}  // namespace casbook::arena
