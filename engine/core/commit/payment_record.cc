#include "commit/payment_record.h"

#include "base/hash.h"
#include "commit/payment_entries.h"

namespace casbook::commit {

namespace {

void write_content(const PaymentWords& words, uint64_t* content) {
  const PaymentPlaces places = places_of(words);
  content[0] = words.user_data[0], content[1] = words.user_data[1];
  content[2 + 2 * is_credit_first(words)] = places.debited << 1;
  content[4 - 2 * is_credit_first(words)] = places.credited << 1 | 1;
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

PaidCells paid_cells_of(const arena::FixedHeader& header) {
  const auto table = [&](arena::CellTable of) { return arena::extent_of(header, of); };
  const IdBucket& bucket = kIdBuckets[header.geometry.id_buckets];
  return {.first_account = table(arena::CellTable::accounts).first_unit,
          .first_bucket = table(arena::CellTable::payments).first_unit,
          .first_lease = table(arena::CellTable::leases).first_unit,
          .accounts = table(arena::CellTable::accounts).count,
          .buckets = table(arena::CellTable::payments).count,
          .leases = table(arena::CellTable::leases).count,
          .id_bucket = bucket,
          .bucket_units = units_of(bucket.words)};
}

uint64_t hash_content(const PaymentWords& words) {
  uint64_t content[kPaymentContentWords];
  write_content(words, content);
  return base::hash_bytes(content, sizeof content, code_of(words));
}

uint32_t entries_of(const Store& store, const PaymentWords& words, uint64_t* entry_words) {
  return entries_of(store.paid_cells(), words, entry_words);
}

[[gnu::flatten]] uint32_t entries_of(const PaidCells& paid, const PaymentWords& words,
                                     uint64_t* entry_words) {
  const PaymentPlaces places = places_of(words);
  if (!has_places(paid, places)) return 0;
  const auto entry = static_cast<uint32_t>(places.entry);
  uint32_t count = 0;
  const auto put = [&](uint64_t where, uint64_t a, uint64_t b, uint64_t c) {
    uint64_t* const to = entry_words + size_t{4} * count++;
    to[0] = where, to[1] = a, to[2] = b, to[3] = c;
  };
  const auto set = [&](Unit unit, uint32_t word, uint64_t version, uint64_t value, uint64_t old) {
    put(make_where(unit, word, Mode::set), version, value, old);
  };
  const uint64_t after[2] = {words.before[0] - words.amount, words.before[1] + words.amount};
  const uint64_t account[2] = {places.debited, places.credited};
  const uint32_t first = account[0] < account[1] ? 0 : 1;  // which of them is locked first
  for (const uint32_t i : {first, first ^ 1})
    set(paid.account(account[i]), kPaidAvailable, words.version[i], after[i], words.before[i]);

  const uint64_t written[kPaidEntryWords] = {words.id[0], words.id[1], words.answer,
                                             hash_content(words)};
  const Unit unit = paid.bucket(places.bucket);
  const uint64_t gone[2] = {words.gone[0] & kGoneMask, words.gone[1] & kGoneMask};
  if (gone[0] != gone[1]) set(unit, kPaidGone, words.bucket_version, gone[1], gone[0]);
  set(unit, kPaidPrints, words.bucket_version,
      paid.id_bucket.with_print(words.prints, entry, print_of(words)), words.prints);
#pragma GCC unroll 4
  for (uint32_t i = 0; i < kPaidEntryWords; ++i)
    set(unit, kPaidEntry + kPaidEntryWords * entry + i, words.bucket_version, written[i],
        words.former[i]);
  if (places.lease_plus_1 != 0)
    put(make_where(paid.lease(places.lease_plus_1 - 1), kPaidHolder, Mode::check), words.token, 0,
        0);
  return count;
}

void notes_of(const PaymentWords& words, uint64_t* notes) {
  const uint64_t code = code_of(words), postings = 2;
  const uint64_t kind = words.answer >> 9 & 7, bytes = words.answer >> 3 & 63;
  notes[0] = kind | bytes << 8 | postings << 16 | code << 32;
  notes[1] = words.id[0], notes[2] = words.id[1];
  write_content(words, notes + 3);
}

}  // namespace casbook::commit
