// The payment that nearly all are, told in three cache lines: one debit, one credit, a new entry
// for its id, at most one lease checked. The record is descriptor and log record in one: its owner
// writes it once, and nothing copies it.
//
//   +0    status   16   {use of the line << 2 | state, position or reason}: as a descriptor's
//   +16   body    176   22 words, by the owner only
//
// It means the same as a write set: entries_of() names the cells, what each word held and what it
// gets. So a helper runs it, an observer looks through its locks, and the log shows it like any
// other commit; only its owner takes a shorter way (payment_run.h). Further postings, a longer ID,
// a reference and a user are in the record's extension (payment_extension.h).
//
// Records lie in blocks that a session owns (../log/block_space.h), each at its line for ever:
// whatever is written to a line later, its status tells by the use whose it is. A record is used
// again when the floor has passed its LSN.
//
//   reference   1 | 1 | use | line, the line in as many bits as the arena's lines need
//
// With the fewest records a ring holds, a line is used again after some 10 us, and has 2^46 uses:
// 20 years of one line. With the most it has 2^27, and 400 s between two: 1,700 years.
#pragma once

#include <type_traits>

#include "arena/layout.h"
#include "base/crc32c.h"
#include "commit/descriptor.h"

namespace casbook::commit {

template <class Word>
struct PaymentFields {
  Word head;    // code:32 | term:15 | print of the id:16 | credited first:1
  Word answer;  // that the id's entry gets; it has the date
  Word id[2];
  Word amount;
  Word accounts;  // debited:28 | credited:28 | entry of the bucket:3 | extension slots:3
  Word user_data[2];
  Word version[2];  // that the accounts had, the debited one first
  Word before[2];   // what was available in them
  Word places;      // bucket:34 | lease + 1:27
  Word token;       // of the lease
  Word bucket_version;
  Word prints;     // of the bucket before
  Word former[4];  // what the entry held
  Word gone[2];    // of the bucket, before and after; above bit 47 half a checksum each
};
using PaymentWords = PaymentFields<uint64_t>;
constexpr uint32_t kPaymentWords = 22;

struct alignas(64) PaymentRecord {
  base::AtomicPair status;
  PaymentFields<base::AtomicU64> body;
};
static_assert(sizeof(PaymentWords) == kPaymentWords * 8 && sizeof(PaymentRecord) == 192);
static_assert(offsetof(PaymentRecord, body) == 16 && std::is_standard_layout_v<PaymentRecord> &&
              std::has_unique_object_representations_v<PaymentRecord>);
constexpr uint64_t kPaymentLines = sizeof(PaymentRecord) / kUnitBytes;

constexpr uint32_t kAccountBits = 28, kBucketBits = 34, kLeaseBits = 27;
constexpr uint64_t kUseMask = kPaymentBit - 1;  // of a reference: use and line
constexpr uint64_t make_payment_status(uint64_t reference, State state) {
  return (reference & kUseMask) << 2 | static_cast<uint64_t>(state);
}
constexpr uint64_t make_payment_reference(uint64_t status) {
  return kReferenceBit | kPaymentBit | status >> 2;
}
constexpr uint64_t term_of(const PaymentWords& words) { return words.head >> 32 & 0x7fff; }
constexpr uint64_t kGoneMask = (uint64_t{1} << 48) - 1;
// Returns 32 bits over all words, of which the place of the checksum is zero: two CRC-32C, folded
// as base::Checksum folds its own. Calls each(index, word) on the way, while the word is in a
// register.
template <class Each>
[[gnu::always_inline]] inline uint64_t checksum_of(const PaymentWords& words, Each each) {
  constexpr uint32_t kOdd = 0x9e3779b1;
  uint64_t lanes[2] = {UINT32_MAX, UINT32_MAX};
  const uint64_t* const from = &words.head;
#pragma GCC unroll 22
  for (uint32_t i = 0; i < kPaymentWords; ++i) {
    lanes[i % 2] = base::crc32c(lanes[i % 2], from[i]);
    each(i, from[i]);
  }
  return static_cast<uint32_t>(lanes[0] * kOdd + lanes[1]);
}
// Checks words that were loaded from a record, and takes the checksum out of them.
inline bool take_checksum(PaymentWords& words) {
  const uint64_t sum = words.gone[0] >> 48 | words.gone[1] >> 48 << 16;
  words.gone[0] &= kGoneMask, words.gone[1] &= kGoneMask;
  return sum == checksum_of(words, [](uint32_t, uint64_t) {});
}
// In ms, as the answer has it: bits 20 to 62.
constexpr int64_t date_of(const PaymentWords& words) {
  return static_cast<int64_t>(words.answer << 1 >> 21);
}

// The words of cells that a payment reads and writes; ../book/layout.h and ../lease/layout.h name
// them.
constexpr uint32_t kPaidAvailable = 0;                              // of an account
constexpr uint32_t kPaidGone = 1, kPaidPrints = 2, kPaidEntry = 3;  // of a bucket of ids
constexpr uint32_t kPaidHolder = 0;                                 // of a lease
constexpr uint32_t kPaidEntryWords = 4;

class Store;

// An average record: a payment with id, two accounts and a guard takes 400 to 450 bytes.
constexpr uint64_t kRecordBytesPlanned = 512;

// Blocks for as many payments as the ring is planned to hold, each with one slot of extension, and
// two more blocks for each session.
constexpr uint32_t payment_blocks_for(const arena::Geometry& geometry) {
  const uint64_t in_block = (geometry.block_bytes / kUnitBytes - 1) / kPaymentLines / 2;
  const uint64_t planned = geometry.blocks * geometry.block_bytes / kRecordBytesPlanned;
  const uint64_t payments = planned < geometry.records ? planned : geometry.records;
  return static_cast<uint32_t>(payments / in_block + 2 * geometry.sessions + 1);
}

// Not validated: whoever loads it looks at the status again behind a fence.
PaymentWords load_words(const PaymentRecord& record);
// Writes the body with its checksum; for the owner.
[[gnu::always_inline]] inline void store_words(PaymentRecord& record, const PaymentWords& words) {
  base::AtomicU64* const to = &record.body.head;
  const uint64_t sum = checksum_of(words, [to](uint32_t index, uint64_t word) {
    if (index < kPaymentWords - 2) to[index].store_relaxed(word);
  });
  record.body.gone[0].store_relaxed(words.gone[0] | sum << 48);
  record.body.gone[1].store_relaxed(words.gone[1] | sum >> 16 << 48);
}

// What makes a payment the same payment: user data, then {account << 1 | side, amount} of each
// posting in order. This is its size for two postings.
constexpr uint32_t kPaymentContentWords = 6;

}  // namespace casbook::commit
