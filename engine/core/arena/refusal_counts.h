// Counts refused calls by code. A denial is a refusal that is recorded under the payment ID.
//
// Each code has one word in the header page, between FixedHeader and the control lines. Sessions
// write the counters, which exist in all formats and start at zero in each new file.
#pragma once

#include <iterator>
#include <span>

#include "arena/mapping_access.h"

namespace casbook::arena {

// The order is the layout: add at the end only.
constexpr Code kCountedRefusals[] = {
    Code::bad_argument,        Code::quarantined,      Code::book_closed,
    Code::not_leader,          Code::payment_conflict, Code::payment_too_old,
    Code::payment_from_future, Code::lease_missing,    Code::lease_superseded,
    Code::account_missing,     Code::ledger_mismatch,  Code::amount_overflow,
    Code::payment_window_full, Code::backpressure,     Code::book_full,
    Code::level_unavailable,   Code::sessions_full,    Code::hold_missing,
    Code::hold_ended,          Code::hold_exceeded,    Code::refund_exceeded,
    Code::slot_moved,          Code::slot_moving};
constexpr Code kCountedDenials[] = {Code::account_closed, Code::account_frozen,
                                    Code::insufficient_available, Code::ceiling_exceeded};
constexpr uint64_t kRefusalsOffset = 512, kDenialsOffset = 896;
static_assert(sizeof(FixedHeader) <= kRefusalsOffset &&
              kRefusalsOffset + 8 * std::size(kCountedRefusals) <= kForwardingOffset &&
              kForwardingOffset + sizeof(ForwardingLines) <= kDenialsOffset &&
              kDenialsOffset + 8 * std::size(kCountedDenials) <= kGrowthOffset);

inline base::AtomicU64* find_count(std::byte* first, std::span<const Code> codes, Code code) {
  auto* count = reinterpret_cast<base::AtomicU64*>(first);
  for (const Code counted : codes) {
    if (counted == code) return count;
    ++count;
  }
  return nullptr;
}

// Both return the counter of a code, or null.
inline base::AtomicU64* find_refusal_count(const Mapping& mapping, Code code) {
  return find_count(MappingAccess::begin(mapping) + kRefusalsOffset, kCountedRefusals, code);
}
inline base::AtomicU64* find_denial_count(const Mapping& mapping, Code code) {
  return find_count(MappingAccess::begin(mapping) + kDenialsOffset, kCountedDenials, code);
}

}  // namespace casbook::arena
