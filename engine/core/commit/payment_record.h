// The compact record of a typical payment, in three cache lines: one debit, one credit, a new entry
// for its ID, and at most one lease to check. It serves as both descriptor and log record, so its
// owner writes it once and it is never copied.
//
//   +0    status   16   {use of the line << 2 | state, position or reason}: as a descriptor's
//   +16   body    176   22 words, by the owner only
//
// entries_of() expands it into a write set with each word's old and new value. Helpers, observers
// and log readers therefore treat it like any other commit, and only its owner takes a fast path
// (payment_run.h). Further postings, a longer ID, a reference and a user are in the record's
// extension (payment_extension.h).
//
// Records are stored in a session's blocks (../log/block_space.h) and never move. A record is
// reused once the floor has passed its LSN, and the use count in its status tells the uses apart.
//
//   reference   1 | 1 | use | line, the line in as many bits as the arena's lines need
//
// In the smallest ring, a line is reused after about 10 us, so its 2^46 uses last 20 years. In the
// largest ring it is reused after 400 s, so its 2^27 uses last 1,700 years.
#pragma once

#include <type_traits>

#include "arena/layout.h"
#include "base/crc32c.h"
#include "commit/descriptor.h"

namespace casbook::commit {

template <class Word>
struct PaymentFields {
  Word head;    // code:32 | term:15 | print of the id:16 | credited first:1
  Word answer;  // the answer word of the ID's entry, which includes the date
  Word id[2];
  Word amount;
  Word accounts;  // debited:28 | credited:28 | entry of the bucket:3 | extension slots:3
  Word user_data[2];
  Word version[2];  // the accounts' previous versions, the debited one first
  Word before[2];   // their previous available balances
  Word places;      // bucket:34 | lease + 1:27
  Word token;       // of the lease
  Word bucket_version;
  Word prints;     // the bucket's previous prints
  Word former[4];  // the entry's previous words
  Word gone[2];    // the bucket's old and new GONE; bits 48 to 63 hold half of the checksum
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
// Returns a 32-bit checksum of the words, whose checksum bits must be zero. It folds two CRC-32Cs
// as base::Checksum does, and calls each(index, word) while the word is in a register.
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
// Returns the date in milliseconds, from bits 20 to 62 of the answer.
constexpr int64_t date_of(const PaymentWords& words) {
  return static_cast<int64_t>(words.answer << 1 >> 21);
}

// The indexes of the words that a payment uses. See ../book/layout.h and ../lease/layout.h.
constexpr uint32_t kPaidAvailable = 0;                              // of an account
constexpr uint32_t kPaidGone = 1, kPaidPrints = 2, kPaidEntry = 3;  // of a bucket of ids
constexpr uint32_t kPaidHolder = 0;                                 // of a lease
constexpr uint32_t kPaidEntryWords = 4;

class Store;

// An average record: a payment with id, two accounts and a guard takes 400 to 450 bytes.
constexpr uint64_t kRecordBytesPlanned = 512;

// Returns enough blocks for the ring's planned number of payments, each with one extension slot,
// plus two blocks for each session.
constexpr uint32_t payment_blocks_for(const arena::Geometry& geometry) {
  const uint64_t in_block = (geometry.block_bytes / kUnitBytes - 1) / kPaymentLines / 2;
  const uint64_t planned = geometry.blocks * geometry.block_bytes / kRecordBytesPlanned;
  const uint64_t payments = planned < geometry.records ? planned : geometry.records;
  return static_cast<uint32_t>(payments / in_block + 2 * geometry.sessions + 1);
}

// The result may be torn. The caller must check the status again after a fence.
PaymentWords load_words(const PaymentRecord& record);
// Writes the body and its checksum. Only the record's owner may call this.
[[gnu::always_inline]] inline void store_words(PaymentRecord& record, const PaymentWords& words) {
  base::AtomicU64* const to = &record.body.head;
  const uint64_t sum = checksum_of(words, [to](uint32_t index, uint64_t word) {
    if (index < kPaymentWords - 2) to[index].store_relaxed(word);
  });
  record.body.gone[0].store_relaxed(words.gone[0] | sum << 48);
  record.body.gone[1].store_relaxed(words.gone[1] | sum >> 16 << 48);
}

// The size of the content that a retry must repeat, for two postings. The content is the user data,
// followed by {account << 1 | side, amount} for each posting in order.
constexpr uint32_t kPaymentContentWords = 6;

}  // namespace casbook::commit
