// Slots: how a sharded deployment spreads accounts over its groups, each of which keeps one book.
#pragma once

#include <cstdint>
#include <string_view>

#include <casbook/export.h>
#include <casbook/types.h>

namespace casbook {

constexpr uint32_t kSlotCount = 16'384;
constexpr uint32_t kGroupsMax = 32;  // groups are numbered from 1

// Returns a key's slot as Redis Cluster computes it: the CRC-16/XMODEM of the key, or of its first
// {tag}, modulo kSlotCount.
CASBOOK_EXPORT uint32_t slot_of(std::string_view key);
// Returns the slot of an account ID's canonical text, so all forms of a UUID or ULID share a slot.
CASBOOK_EXPORT uint32_t slot_of(const AccountId& account);

// The owner of a slot, as one book knows it. The book is always right about its own slots. For
// another slot it may name a former owner, which has more recent information.
struct Route {
  uint32_t slot = 0;
  uint32_t group = 0;      // 0 if the book is not part of a sharded deployment
  bool is_here = true;     // `group` is this book's
  bool is_moving = false;  // it is being copied to another group
};

}  // namespace casbook
