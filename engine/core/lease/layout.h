// What the words of a lease's cell mean (31 words, 512 bytes). Part of the arena format.
//
// A cell is found by its key, a name and a seat. Seat 0 is the name's own cell: it has the
// exclusive holder, or counts the holders of a shared lease. Each of those has a cell of its own,
// seat 1 and up, so its token, deadline and guard are those of any lease.
#pragma once

#include <casbook/lease.h>

#include "arena/attachment.h"
#include "commit/store.h"

namespace casbook::lease {

using commit::Unit;

// The first cache line is what a guarded payment reads: holder and deadline.
enum Word : uint32_t {
  // 0: free; kDetached; else the AttachmentRef of the owner, or a host holder (host_holders.h).
  // THE TOKEN IS THIS WORD'S VERSION: the position of the grant.
  kHolder = 0,
  kDeadline = 1,     // ns on CLOCK_BOOTTIME, or kNever
  kOwnerId = 2,      // chosen by the caller
  kShares = 2,       // in its place under kSharedBit: Shares
  kIncarnation = 3,  // of the arena or the file in which the holder is known
  kCount = 4,        // re-entries, 1 for a first grant | AcquireOptions::user_tag << 32
  kTtl = 5,          // ns that the holder had when it was last told: its again after a recovery
  kAcquireOperation = 6,
  kGraceEnd = 6,          // in its place under kRevokingBit: no deadline is later
  kReleaseOperation = 7,  // of the last release that had an id; 0: a revocation ended the token
  kReleasedToken = 8,     // what that released
  kReleasedCount = 9,     // and what was left then
  kKey = 10,              // bytes of the name | seat << 8; 0: this slot was never used
  kText = 11,             // 8 words: the name, and right behind it the value
  // Each insertion of a key whose home is this slot writes it. If tables grow in place it is the
  // commit::Reach of those keys in the parts after the first, and otherwise it counts them.
  kInsertions = 19,
  kMoreText = 20,         // 10 words: the text goes on
  kTraits = 30,           // date of the grant:44 | bytes of the value:8 | rank:5 | the bits below
};

static_assert(kHolder == commit::kPaidHolder && kTraits + 1 == kCellWordsMax);

constexpr uint32_t kNameWords = kInsertions - kText, kTextWords = kNameWords + kTraits - kMoreText;
static_assert(kNameWords * 8 == kLeaseNameBytesMax && kTextWords * 8 == kLeaseTextBytesMax);
constexpr uint32_t text_word(uint32_t index) { return kText + index + (index >= kNameWords); }

constexpr uint64_t kDetached = UINT64_MAX;
constexpr int64_t kNever = INT64_MAX;

constexpr uint32_t kValueBytesShift = 44, kRankShift = 52;  // 44 bits of ms end in the year 2527
constexpr uint64_t kDateMask = (uint64_t{1} << kValueBytesShift) - 1;
constexpr uint64_t kRevokingBit = uint64_t{1} << 57;
constexpr uint64_t kSharedBit = uint64_t{1} << 58;  // seat 0 without a holder, counting shares
constexpr uint64_t kByStepBit = uint64_t{1} << 59;  // LeaseStep::grant()

// Leases granted by one commit have one token, and a resize may put one where another was. So they
// get ranks from 1, in the cell and in Lease::place: a handle from before fits no sibling.
constexpr uint64_t kRankMask = uint64_t{31} << kRankShift;
static_assert(kLeaseStepNamesMax <= 31);

struct Shares {
  uint16_t count;    // seats that have a holder, expired or not
  uint16_t seats;    // none above this has one
  uint16_t asked;    // AcquireOptions::permits, the same for all holders
  uint16_t permits;  // in force
};
static_assert(sizeof(Shares) == 8 && std::has_unique_object_representations_v<Shares>);

// The sums fit: 100 years are 62 bits.
constexpr int64_t deadline_after(int64_t now_ns, std::chrono::milliseconds ttl) {
  return ttl == kNoEnd ? kNever : now_ns + std::chrono::nanoseconds(ttl).count();
}
constexpr std::chrono::nanoseconds time_until(int64_t deadline_ns, int64_t now_ns) {
  // Unsigned: a damaged deadline may be anything.
  const uint64_t left = static_cast<uint64_t>(deadline_ns) - static_cast<uint64_t>(now_ns);
  return std::chrono::nanoseconds(deadline_ns == kNever ? kNever : static_cast<int64_t>(left));
}

}  // namespace casbook::lease
