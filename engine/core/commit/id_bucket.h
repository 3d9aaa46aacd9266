// The layout of a bucket of payment IDs. Its first cache line shows which entries are in use, and
// has a fingerprint ("print") of each ID. Each entry has a cache line of its own.
//
//   word 0   OVER     see book/ids/payment_ids.h
//        1   GONE
//        2   one print per entry, from the low bits up; 0 = free, all ones = rest of a long ID,
//            which only a book that is not converted has
//        3   entries of 4 words: the id, the answer, a hash of the content
//
// Buckets have 7 entries. Stored records and checkpoints can also name buckets of 3.
#pragma once

#include <bit>
#include <cstdint>

#include "arena/layout.h"

namespace casbook::commit {

struct IdBucket {
  uint32_t words, entries, print_bits;
  uint64_t ones, tops;  // the lowest and the highest bit of each print
  uint32_t reciprocal;  // (highest bit of print i) * reciprocal >> 9 = i

  constexpr uint64_t print_mask() const { return (uint64_t{1} << print_bits) - 1; }
  constexpr uint64_t print_at(uint64_t prints, uint32_t entry) const {
    return prints >> print_bits * entry & print_mask();
  }
  constexpr uint64_t with_print(uint64_t prints, uint32_t entry, uint64_t print) const {
    const uint32_t at = print_bits * entry;
    return (prints & ~(print_mask() << at)) | print << at;
  }
  constexpr bool has(uint64_t prints, uint64_t print) const { return zeros(prints ^ print * ones); }
  // Returns the index of the first free entry, or `entries` if the bucket is full.
  constexpr uint32_t first_free(uint64_t prints) const {
    const uint64_t free = zeros(prints);
    return free == 0 ? entries : static_cast<uint32_t>(std::countr_zero(free)) * reciprocal >> 9;
  }

 private:
  // Returns the top bit of each zero print. Bits above the lowest one may be false positives.
  constexpr uint64_t zeros(uint64_t prints) const { return (prints - ones) & ~prints & tops; }
};

constexpr IdBucket kIdBuckets[] = {
    {15, 3, 16, 0x0000000100010001, 0x0000800080008000, 32},
    {31, 7, 9, 0x0040201008040201, 0x4020100804020100, 57},
};
constexpr uint32_t kIdEntriesMax = 7;
constexpr uint8_t kIdBucketShape = 1;
constexpr IdBucket kIdBucket = kIdBuckets[kIdBucketShape];  // in which payments are made

constexpr bool is_first_free_exact(const IdBucket& bucket) {
  uint64_t prints = 0;
  for (uint32_t i = 0; i < bucket.entries; prints = bucket.with_print(prints, i++, 1))
    if (bucket.first_free(prints) != i) return false;
  return bucket.first_free(prints) == bucket.entries && bucket.has(prints, 1) &&
         !bucket.has(prints, 2);
}
static_assert(is_first_free_exact(kIdBuckets[0]) && is_first_free_exact(kIdBuckets[1]));

// Returns the number of words in a cell of the table.
constexpr uint32_t table_words(const arena::Geometry& geometry, uint32_t table) {
  constexpr uint32_t kWords[arena::kCellTableCount] = {15, 7, 15, 3, 15, 0, 31, 15, 31, 31, 3};
  return table == static_cast<uint32_t>(arena::CellTable::payments)
             ? kIdBuckets[geometry.id_buckets].words
             : kWords[table];
}

}  // namespace casbook::commit
