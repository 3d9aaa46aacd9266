// Slots: how a sharded deployment spreads accounts over its groups, each of which keeps one book.
#pragma once

#include <cstdint>
#include <string_view>

#include <casbook/export.h>
#include <casbook/types.h>

namespace casbook {

constexpr uint32_t kSlotCount = 16'384;
constexpr uint32_t kGroupsMax = 32;  // groups are numbered from 1

// Returns the slot that Redis Cluster gives a key: CRC-16/XMODEM of it, or of its first {tag}.
CASBOOK_EXPORT uint32_t slot_of(std::string_view key);
// Returns that of the id's canonical text, so all forms of a UUID or a ULID have one slot.
CASBOOK_EXPORT uint32_t slot_of(const AccountId& account);

// Where a slot is served, as far as one book knows. It is sure of its own slots; of another group's
// it may name a former owner, who knows more.
struct Route {
  uint32_t slot = 0;
  uint32_t group = 0;      // 0: the book is not part of a sharded deployment
  bool is_here = true;     // `group` is this book's
  bool is_moving = false;  // it is being copied to another group
};

}  // namespace casbook
