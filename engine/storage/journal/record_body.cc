#include "journal/record_body.h"

#include <cstring>

#include "base/assert.h"
#include "base/hash.h"
#include "log/packed_record.h"

namespace casbook::journal {

namespace {

// In the byte in which a plain body has the format of its first record.
constexpr uint8_t kPackedFormat = 4;
static_assert(kPackedFormat != log::kRecordFormat);

struct PackedHead {
  uint64_t checksum;  // of all that follows, to the end of the body
  uint8_t id_buckets;
  uint8_t slot_head[6];  // zeros unless a payment needs it
  uint8_t format;
  Position first;
  uint64_t first_account;
  uint64_t first_bucket;
  uint64_t first_lease;
};
static_assert(offsetof(PackedHead, format) == 15 && offsetof(PackedHead, first) == 16);
static_assert(sizeof(PackedHead) == 48 && std::has_unique_object_representations_v<PackedHead>);

constexpr size_t kWordBytes = sizeof(uint64_t);
constexpr uint64_t kUnitsMax = uint64_t{1} << 40;

uint64_t sum_packed_body(std::span<const std::byte> body) {
  return base::hash_bytes(body.data() + kWordBytes, body.size() - kWordBytes);
}

// In a packed body, an encoded record begins at the next word boundary after a zero byte.
size_t count_zeros_before_record(const std::byte* at) {
  return kWordBytes - reinterpret_cast<uintptr_t>(at) % kWordBytes;
}

bool is_placed(const commit::PaymentImage& payment) {
  return commit::is_extended(payment.words) && payment.extension.shape.is_placed;
}

bool is_word_aligned(const std::byte* at) {
  return reinterpret_cast<uintptr_t>(at) % kWordBytes == 0;
}

}  // namespace

bool is_packed(std::span<const std::byte> body) {
  constexpr size_t kFormatAt = offsetof(PackedHead, format);
  return body.size() > kFormatAt && body[kFormatAt] == std::byte{kPackedFormat};
}

size_t room_after(size_t bytes) {
  return bytes + sizeof(PackedHead) + (1 + log::kRecordWordsMax) * kWordBytes;
}

BodyWriter::BodyWriter(const commit::PaidCells& paid, std::span<std::byte> room)
    : paid_(paid), room_(room), used_(sizeof(PackedHead)) {
  CASBOOK_ASSERT(is_word_aligned(room.data()));
}

bool BodyWriter::accept(Position position, size_t end, size_t bytes_max) {
  if (end > room_.size()) return false;
  if (count_ == 0) {
    first_ = position;
  } else if (position.term() != first_.term() || end > bytes_max) {
    return false;
  }
  CASBOOK_ASSERT(position.lsn() == first_.lsn() + count_);
  ++count_;
  used_ = end;
  return true;
}

bool BodyWriter::add(std::span<const uint64_t> record, size_t bytes_max) {
  CASBOOK_ASSERT(record.size() >= log::kRecordHeadWords);
  if (used_ > room_.size()) return false;
  log::PackedRecordRoom scratch;
  const auto item = log::pack_record(record, scratch);
  if (item.size() <= record.size_bytes()) return add_item(item, {record[2]}, bytes_max);
  std::byte* const at = room_.data() + used_;
  const size_t zeros = count_zeros_before_record(at);
  if (!accept({record[2]}, used_ + zeros + record.size_bytes(), bytes_max)) return false;
  std::memset(at, 0, zeros);
  std::memcpy(at + zeros, record.data(), record.size_bytes());
  return true;
}

bool BodyWriter::add(const commit::PaymentImage& payment, uint64_t lsn, size_t bytes_max) {
  CASBOOK_ASSERT(commit::has_places(paid_, payment));
  if (used_ + packed_bytes_max(payment.words) > room_.size()) return false;
  const Position position = Position::of(commit::term_of(payment.words), lsn);
  const std::span<std::byte> rest = room_.subspan(used_);
  // The disk has last read this memory, so it is in no cache.
  if (constexpr size_t kAhead = 512; rest.size() > kAhead) base::prefetch_for_write(&rest[kAhead]);
  const PaymentCoder before = coder_;
  if (!accept(position, used_ + coder_.encode(payment, position, rest), bytes_max)) {
    coder_ = before;
    return false;
  }
  has_placed_ |= is_placed(payment);
  return true;
}

bool BodyWriter::copy(const BodyRecord& record, size_t bytes_max) {
  if (!record.is_packed()) return add_item(record.item, record.position, bytes_max);
  if (coder_ == record.coder_before) {
    if (!add_item(record.item, record.position, bytes_max)) return false;
    coder_ = record.coder_after;
    has_placed_ |= is_placed(record.payment);
    return true;
  }
  PaymentCoder decoder = coder_;
  const size_t at = used_;
  if (!add(record.payment, record.position.lsn(), bytes_max)) return false;
  std::span<const std::byte> item = room_.subspan(at, used_ - at);
  commit::PaymentImage payment;
  const bool is_decoded = decoder.decode(item, record.position, payment);
  CASBOOK_ASSERT(is_decoded && item.empty() && decoder == coder_ &&
                 commit::has_places(paid_, payment));
  return true;
}

bool BodyWriter::add_item(std::span<const std::byte> item, Position position, size_t bytes_max) {
  CASBOOK_ASSERT(!item.empty());
  const size_t at = used_;
  if (!accept(position, at + item.size(), bytes_max)) return false;
  std::memcpy(&room_[at], item.data(), item.size());
  return true;
}

size_t BodyWriter::finish() {
  if (count_ == 0) return 0;
  const bool is_dense = paid_.id_bucket.entries == commit::kIdBuckets[1].entries;
  PackedHead head{.id_buckets = is_dense,
                  .format = kPackedFormat,
                  .first = first_,
                  .first_account = paid_.first_account,
                  .first_bucket = paid_.first_bucket,
                  .first_lease = paid_.first_lease};
  if (has_placed_) std::memcpy(head.slot_head, &paid_.slot_head, sizeof head.slot_head);
  std::memcpy(room_.data(), &head, sizeof head);
  head.checksum = sum_packed_body(room_.first(used_));
  std::memcpy(room_.data(), &head.checksum, sizeof head.checksum);
  return used_;
}

BodyReader::BodyReader(std::span<const std::byte> body) : rest_(body) {
  CASBOOK_ASSERT(is_word_aligned(body.data()));
  if (is_packed(body)) has_failed_ = !read_head();
}

bool BodyReader::read_head() {
  PackedHead head;
  if (rest_.size() <= sizeof head) return false;
  std::memcpy(&head, rest_.data(), sizeof head);
  uint64_t slot_head = 0;
  std::memcpy(&slot_head, head.slot_head, sizeof head.slot_head);
  if (head.checksum != sum_packed_body(rest_) || head.id_buckets >= std::size(commit::kIdBuckets) ||
      (head.first_account | head.first_bucket | head.first_lease | slot_head) >= kUnitsMax)
    return false;
  // The sizes of the tables are not known here. A reader that has a book checks each cell.
  const commit::IdBucket& bucket = commit::kIdBuckets[head.id_buckets];
  paid_ = {.first_account = head.first_account,
           .first_bucket = head.first_bucket,
           .first_lease = head.first_lease,
           .accounts = commit::kAccountMask + 1,
           .buckets = commit::kBucketMask + 1,
           .leases = commit::kLeaseMask,
           .id_bucket = bucket,
           .bucket_units = commit::units_of(bucket.words),
           .slot_head = slot_head};
  next_ = head.first;
  rest_ = rest_.subspan(sizeof head);
  return true;
}

bool BodyReader::next(BodyRecord& record) {
  if (has_failed_ || rest_.empty()) return false;
  record.item = {};
  has_failed_ = !(paid_ ? take_packed(record) : take_encoded(record));
  return !has_failed_;
}

bool BodyReader::skip(BodyRecord& record) {
  if (!paid_ || has_failed_ || rest_.empty() || rest_[0] == std::byte{}) return next(record);
  if (rest_[0] == log::kPackedRecordMark) {
    const size_t bytes = log::find_packed_record(rest_).size();
    has_failed_ = bytes == 0;
    rest_ = rest_.subspan(bytes);
  } else {
    has_failed_ = !coder_.skip(rest_);
  }
  record.position = {next_.value++};
  return !has_failed_;
}

bool BodyReader::take_encoded(BodyRecord& record) {
  const std::span words(reinterpret_cast<const uint64_t*>(rest_.data()), rest_.size() / kWordBytes);
  const size_t count = words.size() < log::kRecordHeadWords ? 0 : log::encoded_words(words[1]);
  if (count == 0 || count > words.size() || !log::is_record(words.first(count))) return false;
  record.encoded = words.first(count);
  record.position = {words[2]};
  rest_ = rest_.subspan(count * kWordBytes);
  return true;
}

bool BodyReader::take_packed(BodyRecord& record) {
  const Position position = next_;
  ++next_.value;
  if (rest_[0] == log::kPackedRecordMark) {
    record.position = position;
    record.item = log::find_packed_record(rest_);
    rest_ = rest_.subspan(record.item.size());
    if (!record.unpacked) record.unpacked = std::make_unique_for_overwrite<log::EncodedRecord>();
    if (!log::unpack_record(record.item, position, *record.unpacked)) return false;
    record.encoded = record.unpacked->span();
    return record.item.size() <= record.encoded.size_bytes();
  }
  if (rest_[0] != std::byte{}) {
    record.encoded = {};
    record.position = position;
    record.coder_before = coder_;
    const std::byte* const begin = rest_.data();
    if (!coder_.decode(rest_, position, record.payment)) return false;
    record.item = {begin, rest_.data()};
    record.coder_after = coder_;
    return commit::has_places(*paid_, record.payment);
  }
  const size_t zeros = count_zeros_before_record(rest_.data());
  constexpr std::byte kZeros[kWordBytes] = {};
  if (zeros > rest_.size() || std::memcmp(rest_.data(), kZeros, zeros) != 0) return false;
  rest_ = rest_.subspan(zeros);
  return take_encoded(record) && record.position == position;
}

std::span<const uint64_t> BodyReader::expand(const BodyRecord& record,
                                             log::EncodedRecord& scratch) const {
  if (!record.is_packed()) return record.encoded;
  CASBOOK_ASSERT(paid_.has_value());
  const bool is_expanded =
      log::expand_payment(*paid_, record.payment, record.position.lsn(), scratch);
  CASBOOK_ASSERT(is_expanded);  // next() has checked the places
  return scratch.span();
}

bool BodyReader::has_layout(const commit::PaidCells& paid) const {
  return paid_ && paid_->first_account == paid.first_account &&
         paid_->first_bucket == paid.first_bucket && paid_->first_lease == paid.first_lease &&
         paid_->id_bucket.entries == paid.id_bucket.entries &&
         (paid_->slot_head == 0 || paid_->slot_head == paid.slot_head);
}

}  // namespace casbook::journal
