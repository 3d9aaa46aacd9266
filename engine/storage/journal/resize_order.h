// The record by which a group's log goes on in cells of another layout: records before it name the
// cells of the old one, records behind it those of the new (node/PROTOCOL.md, section 22).
//
// It stands alone in its entry, and in no arena. Its one change names a cell that no book has, so a
// release that does not know it can neither apply nor replay it. FORMAT.md has the bytes.
#pragma once

#include <optional>
#include <vector>

#include "log/record.h"

namespace casbook::journal {

// Take another kind when a word changes its meaning, or book::carry_over() its result.
constexpr auto kResizeKind = static_cast<log::Kind>(66);

// The notes of the record.
struct ResizeOrder {
  uint64_t accounts, payments, leases, ledgers, window_ms;
  uint64_t sessions, records;  // 0: each host keeps its own
  int64_t date_ms;             // this and the next: book::CarryTime
  uint64_t horizon;
  uint64_t layout_digest;  // digest_cell_layout() of the result
  uint64_t holds;          // 0: as many as go with the payments
};
static_assert(sizeof(ResizeOrder) == 88 && std::has_unique_object_representations_v<ResizeOrder>);

// Returns the body of its entry.
std::vector<std::byte> encode_resize_order(const ResizeOrder& order, Position position);
// Returns nothing for the body of any other entry; most are told by their size.
std::optional<ResizeOrder> decode_resize_order(std::span<const std::byte> body);

}  // namespace casbook::journal
