// What a payment record means, for readers that have a book's layout but not the book.
#pragma once

#include "commit/payment_extension.h"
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
  uint64_t extension_slots = 0;
};

constexpr PaymentPlaces places_of(const PaymentWords& words) {
  return {.debited = words.accounts & kAccountMask,
          .credited = words.accounts >> kAccountBits & kAccountMask,
          .bucket = words.places & kBucketMask,
          .entry = words.accounts >> 2 * kAccountBits & 7,
          .lease_plus_1 = words.places >> kBucketBits & kLeaseMask,
          .extension_slots = count_extension_slots(words)};
}

constexpr void set_places(PaymentWords& words, const PaymentPlaces& places) {
  words.accounts = places.debited | places.credited << kAccountBits |
                   places.entry << 2 * kAccountBits |
                   places.extension_slots << kExtensionSlotsShift;
  words.places = places.bucket | places.lease_plus_1 << kBucketBits;
}

constexpr uint64_t code_of(const PaymentWords& words) { return words.head & 0xffffffff; }
constexpr uint64_t id_kind_of(const PaymentWords& words) { return words.answer >> 9 & 7; }
constexpr uint64_t print_of(const PaymentWords& words) { return words.head >> 47 & 0xffff; }
constexpr bool is_credit_first(const PaymentWords& words) { return words.head >> 63; }
constexpr uint64_t make_payment_head(uint64_t code, uint64_t term, uint64_t print,
                                     bool has_credit_first) {
  return code | term << 32 | print << 47 | uint64_t{has_credit_first} << 63;
}

// The entry in which a long ID continued before the book's conversion.
// Precondition: the extension has the rest of an ID.
constexpr uint32_t rest_entry_of(const PaymentWords& words) { return (words.answer & 7) - 1; }
// What that entry gets.
constexpr std::array<uint64_t, kPaidEntryWords> rest_words_of(const PaymentExtension& extension) {
  return {extension.id_rest[0], extension.id_rest[1], 0, extension.id_rest[2]};
}

inline Word* first_word_of_entry(Cell& bucket, uint64_t entry) {
  return &bucket.word(kPaidEntry + kPaidEntryWords * static_cast<uint32_t>(entry));
}

// Returns whether these are two different accounts, an entry and a lease that the tables have.
constexpr bool has_places(const PaidCells& paid, const PaymentPlaces& places) {
  return places.debited < paid.accounts && places.credited < paid.accounts &&
         places.debited != places.credited && places.bucket < paid.buckets &&
         places.entry < paid.id_bucket.entries && places.lease_plus_1 <= paid.leases;
}
// The same for all that a payment names, and whether its extension agrees with its words. The
// functions below require this of their payment, unless they say otherwise.
bool has_places(const PaidCells& paid, const PaymentImage& payment);

// Precondition: the header has been checked.
PaidCells paid_cells_of(const arena::FixedHeader& header);

// Distributes the postings over the words and the extension, and notes the extension's size in the
// words. It clears their entry of the bucket. Precondition: the extension has its shape.
void set_postings(std::span<const PaidPosting> postings, PaymentWords& words,
                  PaymentExtension& extension);

// What an extended payment does to its accounts, in the order in which they are locked.
class AccountMoves {
 public:
  struct Move {
    uint64_t account, version, before, after;
  };

  void take(const PaymentWords& words, const PaymentExtension& extension);
  const Move* begin() const { return moves_; }
  const Move* end() const { return moves_ + count_; }

 private:
  uint32_t count_ = 0;
  Move moves_[kPostingsMax];
};

// In these two, `extension` is null for a payment that has none.
// Returns the hash of the payment's content, which the entry of its ID keeps.
uint64_t hash_content(const PaymentWords& words, const PaymentExtension* extension);
// Returns the prints that the payment leaves in its bucket.
uint64_t prints_after(const IdBucket& bucket, const PaymentWords& words,
                      const PaymentExtension* extension);

inline const PaymentExtension* extension_of(const PaymentImage& payment) {
  return is_extended(payment.words) ? &payment.extension : nullptr;
}

// Returns null also for an extension that adds only a user.
inline const PaymentExtension* find_changing_extension(const PaymentImage& payment) {
  const PaymentExtension* const extension = extension_of(payment);
  return extension && !adds_only_user(payment.words, *extension) ? extension : nullptr;
}

// The accounts, GONE, the prints, two entries, a lease and the table of slots.
constexpr uint32_t kPaymentEntriesMax = kPostingsMax + 2 + 2 * kPaidEntryWords + 2;
// Writes the entries of the write set that the payment stands for, in order, and returns their
// number. The payment may be any: returns 0 unless has_places() holds.
uint32_t entries_of(const PaidCells& paid, const PaymentImage& payment, uint64_t* entry_words);
inline uint32_t entries_of(const PaidCells& paid, const PaymentImage& payment,
                           EntryValue* entries) {
  return entries_of(paid, payment, &entries->where);
}

// Of a payment without an extension.
constexpr uint32_t kPaymentNotes = 9;
// Writes what the log says of the payment beside its changes, as book/accounts/payment_record.h
// describes it. Returns the number of words.
uint32_t notes_of(const PaymentImage& payment, uint64_t* notes);

// The first word of those notes.
constexpr uint64_t kNoteHasReference = 1 << 23;
constexpr uint32_t kNoteUserShift = 4;
constexpr uint32_t count_noted_user_words(uint64_t head) { return head >> kNoteUserShift & 15; }

}  // namespace casbook::commit
