// Room that format 8 keeps free, so that these can be added to a book without copying it. All of it
// is zero, and no code reads or writes it.
//
//   held money, frozen accounts   an account's word kHeld; bits 21 and 22 of its traits
//   holds, refunded sums          spare cells of 15 words, behind the table of leases
//   a lease's value               words 20 to 29 of its cell: 144 bytes together with the name
//   its permits, its revocation   a spare cell, which word 30 names
//   its waiters                   a cache line for each session, behind the session slots
//   a reference text              18 note words of a payment of two postings; else an extension
//   16 leases or 64 postings      an extension: further entries and notes, from a pool behind the
//   in one commit                 descriptors. A reserved word of the descriptor names it
#pragma once

#include <algorithm>

#include "arena/layout.h"
#include "commit/descriptor.h"
#include "lease/layout.h"

namespace casbook::api {

constexpr uint64_t kSpareCellBytes = 256, kWaiterBytes = 64, kExtensionBytes = 32768;
constexpr uint64_t kExtensionsMax = 8;
constexpr uint64_t kPaymentsPerSpareCell = 32;

constexpr uint32_t kReferenceWords = 18;  // 140 bytes and their count
constexpr uint32_t kPairNoteWordsMax = 12;
static_assert(kPairNoteWordsMax + kReferenceWords <= kNoteWordsMax);
static_assert(kLeaseNameBytesMax + 8 * (kCellWordsMax - 1 - lease::kWordsUsed) >= 144);
static_assert((sizeof(commit::Entry) + sizeof(base::AtomicPair)) * 16 * kCellWordsMax <=
              kExtensionBytes);

// Returns how much is kept at the end of a region. Cells in the shape of format 7 have none.
constexpr uint64_t spare_bytes(arena::Region region, const arena::Geometry& geometry) {
  if (geometry.id_buckets == 0) return 0;
  switch (region) {
    case arena::Region::cells:
      return (geometry.payments / kPaymentsPerSpareCell + geometry.leases) * kSpareCellBytes;
    case arena::Region::sessions:
      return geometry.sessions * kWaiterBytes;
    case arena::Region::descriptors:
      return std::min(geometry.sessions, kExtensionsMax) * kExtensionBytes;
    default:
      return 0;
  }
}

}  // namespace casbook::api
