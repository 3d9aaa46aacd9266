// The space at the end of three regions. It depends only on the geometry, so it is the same on all
// hosts of a cluster, and in a book that is rebuilt from any journal.
//
//   after the session slots   the lines in which sessions wait for leases: lease/lines.h
//   after the descriptors     a WideBody for each session
//   after the leases          holds, settings, slots and incarnations: arena::extent_of()
#pragma once

#include <algorithm>

#include "arena/arena.h"
#include "arena/attachment.h"
#include "commit/descriptor.h"

namespace casbook::commit {

constexpr uint64_t kLineBoardBytes = 8256, kWaiterBytes = 144;
constexpr uint64_t kPooledEntryBytesPerSession = uint64_t{128} * 48;
constexpr uint64_t kDescriptorBytesPerSession =
    kDescriptorsPerSession * sizeof(Descriptor) + sizeof(WideBody);

constexpr uint64_t count_session_bytes(uint64_t sessions) {
  return sessions * (sizeof(arena::SessionSlot) + kWaiterBytes + kPooledEntryBytesPerSession) +
         kLineBoardBytes;
}

// Grows the regions of a request whose geometry and tables are set. Idempotent.
inline void add_region_room(arena::CreateRequest& request) {
  const auto grow = [&](arena::Region region, uint64_t bytes) {
    uint64_t& planned = request.region_bytes[static_cast<uint32_t>(region)];
    planned = std::max(planned, bytes);
  };
  const uint64_t sessions = request.geometry.sessions;
  grow(arena::Region::sessions, count_session_bytes(sessions));
  grow(arena::Region::descriptors, sessions * kDescriptorBytesPerSession);
  grow(arena::Region::cells, arena::bytes_of_all_cells(request));
}

}  // namespace casbook::commit
