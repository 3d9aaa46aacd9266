// The bytes of one payment in a packed body. FORMAT.md, "Packed records", has the tables.
//
// A payment is a byte of flags and up to three groups of numbers. Each number takes only the bytes
// that it needs, and most are stored as the difference to something that the reader knows.
#pragma once

#include <span>

#include <casbook/types.h>

#include "commit/payment_entries.h"

namespace casbook::journal {

// With 8 bytes to spare, because each number is stored as a whole word.
constexpr size_t kPackedPaymentBytesMax = 1 + 13 + 26 * 8 + 8;

// Encoder and decoder of one body. It remembers the previous payment.
class PaymentCoder {
 public:
  // Returns the number of bytes. The first of them is not 0.
  // Precondition: `into` has kPackedPaymentBytesMax bytes, and the words are of that term.
  size_t encode(const commit::PaymentWords& words, Position position, std::span<std::byte> into);
  // Takes a payment off the front of `bytes`, which are input. Returns false if there is none.
  bool decode(std::span<const std::byte>& bytes, Position position, commit::PaymentWords& words);

 private:
  void remember(const commit::PaymentWords& words);

  uint64_t answer_ = 0;
  uint64_t id_[2] = {};
};

}  // namespace casbook::journal
