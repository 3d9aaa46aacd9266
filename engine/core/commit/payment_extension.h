// What a payment on the short path has beyond the 22 words of its record: postings after the first
// debit and the first credit, the ID's text, a reference, the name of its user, and what a payment
// in a sharded deployment needs. Before a book's conversion, it can also have the second entry of a
// long ID.
//
// The extension is stored in the one to four record slots before its record, in the same block:
//
//   +0    status   16   {next use of the slot, initial; that word ^ the payment's reference}
//   +16   body    176   the next 22 words of the extension
//
// Its slots are never published, so nothing runs them. A block is reused from its start, which
// overwrites an extension while its record still looks intact. The second half of each status
// therefore links the slot to its payment. A broken link means that the payment was decided and
// its cells were released, just as a later use of the record itself does.
#pragma once

#include <bit>
#include <span>

#include <casbook/payment.h>

#include "commit/payment_record.h"

namespace casbook::commit {

// The number of words that an ID of this size takes in the notes of a record.
constexpr uint32_t count_id_words(uint32_t bytes) {
  return bytes > kIdBytesMax ? (bytes + 7) / 8 : bytes > 16 ? kIdBytesMax / 8 : 2;
}
// The same for a reference, which ends with one to eight zeros.
constexpr uint32_t count_reference_words(size_t bytes) {
  return bytes == 0 ? 0 : static_cast<uint32_t>(bytes / 8 + 1);
}
// The same for the name of a user, which is filled up with zeros to whole pairs of words.
constexpr uint32_t count_user_words(size_t bytes) {
  return static_cast<uint32_t>((bytes + 15) / 16 * 2);
}
constexpr uint32_t kUserWordsMax = count_user_words(kUserNameBytesMax);
constexpr uint32_t kIdTextWordsMax = count_id_words(kPaymentIdBytesMax);
constexpr uint32_t kReferenceWordsMax = count_reference_words(kReferenceBytesMax);
constexpr uint32_t kIdRestWords = 3;

struct PaidPosting {
  uint64_t account;
  uint64_t amount;
  uint64_t version;  // that the account had
  uint64_t before;   // what was available in it
};

// Says which parts of an extension are in use.
struct ExtensionShape {
  uint32_t postings = 0;
  uint32_t sides = 0;            // bit i is set if posting i is a credit
  uint32_t id_text_bytes = 0;    // 0 if the ID's entries have it as it was sent
  uint32_t reference_bytes = 0;  // 0 without a reference
  bool has_id_rest = false;
  uint32_t user_words = 0;  // an even number
  bool is_placed = false;   // in a sharded deployment

  // All 32 bits are taken, so a placed payment adds this to its number of postings.
  static constexpr uint32_t kPlacedBias = kPostingsMax - 1;

  static constexpr ExtensionShape unpack(uint32_t bits) {
    const bool is_biased = (bits & 15) > kPostingsMax;
    return {.postings = (bits & 15) - is_biased * kPlacedBias,
            .sides = bits >> 4 & 255,
            .id_text_bytes = bits >> 12 & 255,
            .reference_bytes = bits >> 20 & 255,
            .has_id_rest = (bits >> 28 & 1) != 0,
            .user_words = (bits >> 29) * 2,
            .is_placed = is_biased};
  }
  constexpr uint32_t pack() const {
    return (postings + is_placed * kPlacedBias) | sides << 4 | id_text_bytes << 12 |
           reference_bytes << 20 | uint32_t{has_id_rest} << 28 | user_words / 2 << 29;
  }
  // The other methods require this.
  constexpr bool is_valid() const {
    return postings >= kPostingsMin && postings <= kPostingsMax && sides != 0 &&
           sides < (1u << postings) - 1 && id_text_bytes <= kPaymentIdBytesMax &&
           reference_bytes <= kReferenceBytesMax && user_words <= kUserWordsMax &&
           user_words % 2 == 0;
  }
  constexpr bool is_credit(uint32_t posting) const { return sides >> posting & 1; }
  constexpr uint32_t id_text_words() const {
    return id_text_bytes == 0 ? 0 : count_id_words(id_text_bytes);
  }
  constexpr uint32_t words() const {
    return 2 + 4 * (postings - 2) + (has_id_rest ? kIdRestWords + kPaidEntryWords : 0) +
           id_text_words() + count_reference_words(reference_bytes) + user_words + 2 * is_placed;
  }
  constexpr uint32_t slots() const { return (words() + kPaymentWords - 1) / kPaymentWords; }
};

// A private copy. Only the parts that the shape names are ever filled or read.
struct PaymentExtension {
  ExtensionShape shape;
  uint64_t credited_amount;  // of the first credit. The record has the first debit's amount.
  PaidPosting further[kPostingsMax - 2];  // in the order in which they were sent
  uint64_t id_rest[kIdRestWords];         // words 2 to 4 of the ID
  uint64_t former_rest[kPaidEntryWords];  // what the ID's second entry held
  uint64_t id_text[kIdTextWordsMax];      // all three are filled up with zeros
  uint64_t reference[kReferenceWordsMax];
  uint64_t user[kUserWordsMax];
  uint64_t placed_content;  // for the ID's entry: see ../book/accounts/slot_check.h
  uint64_t slots_version;   // at which the commit guards the head of the table of slots
};

// A private copy of a whole payment. The extension is filled only if count_extension_slots() > 0.
struct PaymentImage {
  PaymentWords words;
  PaymentExtension extension;
};

constexpr uint32_t kExtensionSlotsShift = 2 * kAccountBits + 3;
constexpr uint32_t count_extension_slots(const PaymentWords& words) {
  return words.accounts >> kExtensionSlotsShift & 7;
}
constexpr bool is_extended(const PaymentWords& words) { return count_extension_slots(words) != 0; }

// Returns whether the payment would need no extension without its user. Its changes then follow
// from its words alone.
constexpr bool adds_only_user(const PaymentWords& words, const PaymentExtension& extension) {
  const ExtensionShape& shape = extension.shape;
  return shape.postings == 2 && extension.credited_amount == words.amount && !shape.has_id_rest &&
         shape.id_text_bytes == 0 && shape.reference_bytes == 0 && !shape.is_placed;
}

// Writes the extension for `record`, which has been begun under `reference` and is not published.
// Precondition: the slots before it were reserved with it.
void store_extension(const Store& store, const PaymentExtension& extension, PaymentRecord& record,
                     uint64_t reference);

enum class Loaded { whole, extension_reused, damaged };
// Copies the record with its extension. The caller must then issue an acquire fence and check that
// the record's status still has this use. The checksum of the 22 words is left in them.
// Precondition: Store::find_payment() finds the reference.
Loaded load_payment(const Store& store, uint64_t reference, PaymentImage& image);

}  // namespace casbook::commit
