// The compact form of any record, in which the ring, the journal and the archive keep it.
// storage/journal/FORMAT.md, "Packed records", has the tables.
//
// Each word takes a code of four bits, and only the bytes in which it differs from zero, from a
// prediction or from an earlier word of the record. An item depends on no other, so a reader can
// skip it, and a writer can copy it into another body.
#pragma once

#include <array>
#include <bit>
#include <span>

#include "log/record.h"

namespace casbook::log {

// The first byte of an item. No packed payment begins with it.
constexpr std::byte kPackedRecordMark{32};
constexpr size_t count_packing_bytes(size_t words) { return 9 * words + 8; }
using PackedRecordRoom = std::array<std::byte, count_packing_bytes(kRecordWordsMax)>;

// Returns the size of a number without its leading zeros. It has no branch.
constexpr uint32_t count_significant_bytes(uint64_t value) {
  return static_cast<uint32_t>(71 - std::countl_zero(value | 1)) / 8 - (value == 0);
}

// Returns the item, which begins where `room` does. Preconditions: is_record(record), and the room
// has count_packing_bytes().
std::span<const std::byte> pack_record(std::span<const uint64_t> record, std::span<std::byte> room);

// The bytes that these two get are input.
// Returns the item with which `bytes` begin, or nothing.
std::span<const std::byte> find_packed_record(std::span<const std::byte> bytes);
// Returns false unless that item gives a record with this position and a valid checksum. The item
// may be stored in `record`.
bool unpack_record(std::span<const std::byte> item, Position position, EncodedRecord& record);

}  // namespace casbook::log
