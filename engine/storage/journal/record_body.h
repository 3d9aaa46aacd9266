// A body of records: the content of a log entry, or of a frame of the archive. It has two forms.
//
//   plain    encoded records, back to back. Only stored journals have this form
//   packed   records of one term. Each takes a fifth to a half of its plain size
//
// Packing loses nothing: each item expands to the same bytes as its plain record. So every
// comparison of a record with a book works the same on both forms. FORMAT.md has the bytes.
#pragma once

#include <memory>
#include <optional>

#include "journal/packed_payment.h"
#include "log/payment_words.h"

namespace casbook::journal {

struct BodyRecord {
  Position position;
  std::span<const uint64_t> encoded;  // empty for a packed payment
  commit::PaymentImage payment;
  std::span<const std::byte> item;               // its bytes in the body, unless they are plain
  std::unique_ptr<log::EncodedRecord> unpacked;  // the memory of `encoded`, if it has an item
  // For a packed payment, these are the states of the decoder around its item.
  PaymentCoder coder_before;
  PaymentCoder coder_after;

  bool is_packed() const { return encoded.empty(); }
};

bool is_packed(std::span<const std::byte> body);

// Returns the size of a body that certainly has room for one more record after `bytes`.
size_t room_after(size_t bytes);

// Writes the packed form.
class BodyWriter {
 public:
  // `paid` is the layout of the book whose records these are. Precondition: `room` is aligned to 8.
  BodyWriter(const commit::PaidCells& paid, std::span<std::byte> room);

  // These return false, and change nothing, if the record has another term or does not fit. A
  // record after the first also does not fit if it would make the body longer than `bytes_max`.
  // Precondition: the record follows the previous one.
  bool add(std::span<const uint64_t> record, size_t bytes_max = SIZE_MAX);
  // Precondition: commit::has_places() holds for the payment.
  bool add(const commit::PaymentImage& payment, uint64_t lsn, size_t bytes_max = SIZE_MAX);
  // Precondition: the item is from log::pack_record().
  bool add_item(std::span<const std::byte> item, Position position, size_t bytes_max);
  // Adds only bytes that have been decoded, which mostly are a copy of the record's item.
  // Precondition: the record has an item from a body with this layout.
  bool copy(const BodyRecord& record, size_t bytes_max);

  uint32_t count() const { return count_; }
  Position first() const { return first_; }
  // Completes the body at the beginning of `room`, and returns its size; 0 if it has no record.
  size_t finish();

 private:
  bool accept(Position position, size_t end, size_t bytes_max);

  const commit::PaidCells paid_;
  bool has_placed_ = false;
  const std::span<std::byte> room_;
  size_t used_;
  uint32_t count_ = 0;
  Position first_{};
  PaymentCoder coder_;
};

// Reads either form. The body is input: it may be any bytes.
class BodyReader {
 public:
  // Precondition: `body` is aligned to 8, and outlives the records that are read from it.
  explicit BodyReader(std::span<const std::byte> body);

  // Returns false at the end, and at the first bytes that are not a record with a valid checksum.
  // The records of a packed body have consecutive positions. In a plain body they need not.
  bool next(BodyRecord& record);
  // Does the same, but may fill in only the position. The body's checksum still covers the record.
  bool skip(BodyRecord& record);
  bool is_at_end() const { return rest_.empty() && !has_failed_; }

  // Returns the encoded form of a record from next(), which may be stored in `scratch`.
  std::span<const uint64_t> expand(const BodyRecord& record, log::EncodedRecord& scratch) const;
  // Returns whether the packed payments name their cells as a book with this layout does.
  bool has_layout(const commit::PaidCells& paid) const;

 private:
  bool read_head();
  bool take_encoded(BodyRecord& record);
  bool take_packed(BodyRecord& record);

  std::span<const std::byte> rest_;
  bool has_failed_ = false;
  std::optional<commit::PaidCells> paid_;  // of a packed body
  Position next_{};
  PaymentCoder coder_;
};

}  // namespace casbook::journal
