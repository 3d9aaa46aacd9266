// What a payment record means, for readers that have a book's layout but not the book.
#pragma once

#include "commit/store.h"

namespace casbook::commit {

constexpr uint64_t kAccountMask = (uint64_t{1} << kAccountBits) - 1;
constexpr uint64_t kBucketMask = (uint64_t{1} << kBucketBits) - 1;
constexpr uint64_t kLeaseMask = (uint64_t{1} << kLeaseBits) - 1;

// The numbers that `accounts` and `places` of PaymentFields hold.
struct PaymentPlaces {
  uint64_t debited = 0;
  uint64_t credited = 0;
  uint64_t bucket = 0;
  uint64_t entry = 0;         // of the bucket
  uint64_t lease_plus_1 = 0;  // 0: no lease guards the payment
};

constexpr PaymentPlaces places_of(const PaymentWords& words) {
  return {.debited = words.accounts & kAccountMask,
          .credited = words.accounts >> kAccountBits & kAccountMask,
          .bucket = words.places & kBucketMask,
          .entry = words.accounts >> 2 * kAccountBits & 7,
          .lease_plus_1 = words.places >> kBucketBits & kLeaseMask};
}

constexpr void set_places(PaymentWords& words, const PaymentPlaces& places) {
  words.accounts =
      places.debited | places.credited << kAccountBits | places.entry << 2 * kAccountBits;
  words.places = places.bucket | places.lease_plus_1 << kBucketBits;
}

constexpr uint64_t code_of(const PaymentWords& words) { return words.head & 0xffffffff; }
constexpr uint64_t print_of(const PaymentWords& words) { return words.head >> 47 & 0xffff; }
constexpr bool is_credit_first(const PaymentWords& words) { return words.head >> 63; }
constexpr uint64_t make_payment_head(uint64_t code, uint64_t term, uint64_t print,
                                     bool has_credit_first) {
  return code | term << 32 | print << 47 | uint64_t{has_credit_first} << 63;
}

// Returns whether these are two different accounts, an entry and a lease that the tables have.
constexpr bool has_places(const PaidCells& paid, const PaymentPlaces& places) {
  return places.debited < paid.accounts && places.credited < paid.accounts &&
         places.debited != places.credited && places.bucket < paid.buckets &&
         places.entry < paid.id_bucket.entries && places.lease_plus_1 <= paid.leases;
}

// Precondition: the header has been checked.
PaidCells paid_cells_of(const arena::FixedHeader& header);

// As entries_of() with a store.
uint32_t entries_of(const PaidCells& paid, const PaymentWords& words, uint64_t* entry_words);

// Returns the hash of the payment's content, which the entry of its ID keeps.
uint64_t hash_content(const PaymentWords& words);

}  // namespace casbook::commit
