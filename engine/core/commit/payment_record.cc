#include "commit/payment_record.h"

#include "base/hash.h"
#include "commit/store.h"

namespace casbook::commit {

namespace {

constexpr uint64_t mask_of(uint32_t bits) { return (uint64_t{1} << bits) - 1; }

void write_content(const PaymentWords& words, uint64_t* content) {
  const uint64_t debited = words.accounts & mask_of(kAccountBits);
  const uint64_t credited = words.accounts >> kAccountBits & mask_of(kAccountBits);
  const bool is_credit_first = words.head >> 63;
  content[0] = words.user_data[0], content[1] = words.user_data[1];
  content[2 + 2 * is_credit_first] = debited << 1;
  content[4 - 2 * is_credit_first] = credited << 1 | 1;
  content[3] = content[5] = words.amount;
}

}  // namespace

PaymentWords load_words(const PaymentRecord& record) {
  PaymentWords words;
  const base::AtomicU64* const from = &record.body.head;
  uint64_t* const to = &words.head;
#pragma GCC unroll 22
  for (uint32_t i = 0; i < kPaymentWords; ++i) to[i] = from[i].load_relaxed();
  return words;
}

[[gnu::flatten]] uint32_t entries_of(const Store& store, const PaymentWords& words,
                                     uint64_t* entry_words) {
  const uint64_t debited = words.accounts & mask_of(kAccountBits);
  const uint64_t credited = words.accounts >> kAccountBits & mask_of(kAccountBits);
  const auto entry = static_cast<uint32_t>(words.accounts >> 2 * kAccountBits & 7);
  const uint64_t bucket = words.places & mask_of(kBucketBits);
  const uint64_t lease_1 = words.places >> kBucketBits & mask_of(kLeaseBits);
  const PaidCells& paid = store.paid_cells();
  if (debited >= paid.accounts || credited >= paid.accounts || debited == credited ||
      bucket >= paid.buckets || lease_1 > paid.leases || entry >= paid.id_bucket.entries)
    return 0;
  uint32_t count = 0;
  const auto put = [&](uint64_t where, uint64_t a, uint64_t b, uint64_t c) {
    uint64_t* const to = entry_words + size_t{4} * count++;
    to[0] = where, to[1] = a, to[2] = b, to[3] = c;
  };
  const auto set = [&](Unit unit, uint32_t word, uint64_t version, uint64_t value, uint64_t old) {
    put(make_where(unit, word, Mode::set), version, value, old);
  };
  const uint64_t after[2] = {words.before[0] - words.amount, words.before[1] + words.amount};
  const uint64_t account[2] = {debited, credited};
  const uint32_t first = debited < credited ? 0 : 1;  // which of them is locked first
  for (const uint32_t i : {first, first ^ 1})
    set(paid.account(account[i]), kPaidAvailable, words.version[i], after[i], words.before[i]);

  uint64_t content[kPaymentContentWords];
  write_content(words, content);
  const uint64_t code = words.head & 0xffffffff;
  const uint64_t print = words.head >> 47 & 0xffff;
  const uint64_t written[kPaidEntryWords] = {words.id[0], words.id[1], words.answer,
                                             base::hash_bytes(content, sizeof content, code)};
  const Unit unit = paid.bucket(bucket);
  const uint64_t gone[2] = {words.gone[0] & kGoneMask, words.gone[1] & kGoneMask};
  if (gone[0] != gone[1]) set(unit, kPaidGone, words.bucket_version, gone[1], gone[0]);
  set(unit, kPaidPrints, words.bucket_version,
      paid.id_bucket.with_print(words.prints, entry, print), words.prints);
#pragma GCC unroll 4
  for (uint32_t i = 0; i < kPaidEntryWords; ++i)
    set(unit, kPaidEntry + kPaidEntryWords * entry + i, words.bucket_version, written[i],
        words.former[i]);
  if (lease_1 != 0)
    put(make_where(paid.lease(lease_1 - 1), kPaidHolder, Mode::check), words.token, 0, 0);
  return count;
}

void notes_of(const PaymentWords& words, uint64_t* notes) {
  const uint64_t code = words.head & 0xffffffff, postings = 2;
  const uint64_t kind = words.answer >> 9 & 7, bytes = words.answer >> 3 & 63;
  notes[0] = kind | bytes << 8 | postings << 16 | code << 32;
  notes[1] = words.id[0], notes[2] = words.id[1];
  write_content(words, notes + 3);
}

}  // namespace casbook::commit
