// The bytes of one payment in a packed body. FORMAT.md, "Packed records", has the tables.
//
// A payment is a byte of flags, up to three groups of numbers, and perhaps an extension. Each
// number takes only the bytes that it needs, and most are stored as the difference to something
// that the reader knows.
#pragma once

#include <span>

#include <casbook/types.h>
#include <cstring>

#include "commit/payment_entries.h"

namespace casbook::journal {

// With 8 bytes to spare, because each number is stored as a whole word.
constexpr size_t kPackedWordsBytesMax = 1 + 13 + 26 * 8 + 8;
constexpr size_t kPackedExtensionBytesMax =
    2 * 17 + 34 * 8 + kPaymentIdBytesMax + kReferenceBytesMax + 1 + kUserNameBytesMax;
constexpr size_t packed_bytes_max(const commit::PaymentWords& words) {
  return kPackedWordsBytesMax + (commit::is_extended(words) ? kPackedExtensionBytesMax : 0);
}

// Encoder and decoder of one body. It remembers the previous payment.
class PaymentCoder {
 public:
  // Returns the number of bytes. The first of them is not 0.
  // Precondition: `into` has packed_bytes_max() bytes, and the payment has that term.
  size_t encode(const commit::PaymentImage& payment, Position position, std::span<std::byte> into);
  // Takes a payment off the front of `bytes`, which are input. Returns false if they are invalid.
  bool decode(std::span<const std::byte>& bytes, Position position, commit::PaymentImage& payment);
  // Does the same, but reads and checks only what the following payments depend on.
  bool skip(std::span<const std::byte>& bytes);
  // Returns whether the same bytes mean the same payment to both.
  bool operator==(const PaymentCoder& other) const {
    static_assert(std::has_unique_object_representations_v<PaymentCoder>);
    return std::memcmp(this, &other, sizeof other) == 0;
  }

 private:
  std::byte* encode_extension(const commit::PaymentImage& payment, Position position,
                              std::byte* to);
  bool decode_extension(std::span<const std::byte>& bytes, Position position,
                        commit::PaymentImage& payment);
  bool skip_extension(std::span<const std::byte>& bytes);
  std::byte* encode_user(std::span<const uint64_t> user, std::byte* to);
  bool decode_user(std::span<const std::byte>& bytes, std::span<uint64_t> user);
  void remember(const commit::PaymentWords& words);

  uint64_t answer_ = 0;
  uint64_t id_[2] = {};
  uint64_t id_rest_[commit::kIdRestWords] = {};  // of the last payment that had one
  uint64_t user_[commit::kUserWordsMax] = {};    // likewise
};

}  // namespace casbook::journal
