// The record that switches a cluster's log to a new cell layout. Earlier records refer to the old
// layout, and later ones to the new (node/PROTOCOL.md, section 22).
//
// It is alone in its entry, and is never stored in an arena. Its only change names an impossible
// cell, so that no replay can apply it by mistake. FORMAT.md has the encoding.
#pragma once

#include <optional>
#include <vector>

#include "log/record.h"

namespace casbook::journal {

// Use a new kind if the meaning of a field or the result of book::copy_book() changes.
constexpr auto kResizeKind = static_cast<log::Kind>(66);

// The notes of the record.
struct ResizeOrder {
  uint64_t accounts, payments, leases, ledgers;
  uint64_t former_window_ms;   // as in arena::Geometry
  uint64_t sessions, records;  // with 0, each host keeps its own value
  int64_t date_ms;             // for book::copy_book()
  uint64_t former_horizon;     // 0 unless there is a former window
  uint64_t layout_digest;      // digest_cell_layout() of the result
  uint64_t holds;              // with 0, it is derived from `payments`
};
static_assert(sizeof(ResizeOrder) == 88 && std::has_unique_object_representations_v<ResizeOrder>);

// Returns the body of the order's log entry.
std::vector<std::byte> encode_resize_order(const ResizeOrder& order, Position position);
// Returns nothing for any other entry. The size alone rules out most of them.
std::optional<ResizeOrder> decode_resize_order(std::span<const std::byte> body);

}  // namespace casbook::journal
