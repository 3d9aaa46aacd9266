// The bytes of any record in a packed body. FORMAT.md, "Packed records", has the tables.
//
// Each word takes a code of four bits, and only the bytes in which it differs from zero, from a
// prediction or from an earlier word of the record. An item depends on no other, so a reader can
// skip it, and a writer can copy it into another body.
#pragma once

#include <array>
#include <bit>
#include <span>
#include <vector>

#include "log/record.h"

namespace casbook::journal {

// The first byte of an item. No packed payment begins with it.
constexpr std::byte kPackedRecordMark{32};
using PackedRecordRoom = std::array<std::byte, size_t{9} * log::kRecordWordsMax>;

// Returns the size of a number without its leading zeros. It has no branch.
constexpr uint32_t count_significant_bytes(uint64_t value) {
  return static_cast<uint32_t>(71 - std::countl_zero(value | 1)) / 8 - (value == 0);
}

// Returns the item, which is in `room`. Precondition: log::is_record(record).
std::span<const std::byte> pack_record(std::span<const uint64_t> record, PackedRecordRoom& room);

// The bytes that these two get are input.
// Returns the item with which `bytes` begin, or nothing.
std::span<const std::byte> find_packed_record(std::span<const std::byte> bytes);
// Returns false unless that item gives a record with this position and a valid checksum.
bool unpack_record(std::span<const std::byte> item, Position position,
                   std::vector<uint64_t>& record);

}  // namespace casbook::journal
