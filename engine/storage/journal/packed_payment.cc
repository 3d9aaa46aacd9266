#include "journal/packed_payment.h"

#include <array>
#include <bit>
#include <cstring>
#include <utility>

#include "base/assert.h"
#include "base/inlining.h"
#include "log/packed_record.h"

namespace casbook::journal {

namespace {

constexpr uint8_t kIsPayment = 1;
constexpr uint8_t kHasEvicted = 2;
constexpr uint8_t kHasRare = 4;
constexpr uint8_t kIsCreditFirst = 8;
constexpr uint8_t kHasExtension = 16;
constexpr uint8_t kAllPaymentFlags = 31;
constexpr uint8_t kSameUser = 255;

using CommonNumbers = std::array<uint64_t, 14>;
using EvictedNumbers = std::array<uint64_t, 4>;
using RareNumbers = std::array<uint64_t, 8>;
using ShapeNumbers = std::array<uint64_t, 2>;
using PlacedNumbers = std::array<uint64_t, 2>;
using PostingNumbers = std::array<uint64_t, 4>;
using IdRestNumbers = std::array<uint64_t, 8>;

constexpr uint64_t fold_sign(uint64_t value) { return value << 1 ^ (0 - (value >> 63)); }
constexpr uint64_t unfold_sign(uint64_t value) { return value >> 1 ^ (0 - (value & 1)); }

// These two are their own inverses. They shorten a value that is near `base`, and leave 0 as 0.
constexpr uint64_t subtract_from(uint64_t base, uint64_t value) {
  return value == 0 || value == base ? value : base - value;
}
constexpr uint64_t xor_with(uint64_t base, uint64_t value) {
  return value == 0 || value == base ? value : base ^ value;
}

template <size_t kCount>
bool has_any(const std::array<uint64_t, kCount>& numbers) {
  uint64_t bits = 0;
#pragma GCC unroll 8
  for (const uint64_t number : numbers) bits |= number;
  return bits != 0;
}

// Writes the lengths, 4 bits each, and then the numbers. Returns the end.
template <size_t kCount>
std::byte* put_numbers(const std::array<uint64_t, kCount>& numbers, std::byte* const begin) {
  static_assert(kCount % 2 == 0 && kCount <= 16);
  uint64_t lengths = 0;
  std::byte* to = begin + kCount / 2;
#pragma GCC unroll 16
  for (size_t i = 0; i < kCount; ++i) {
    const auto length = uint64_t{log::count_significant_bytes(numbers[i])};
    lengths |= length << 4 * i;
    std::memcpy(to, &numbers[i], sizeof(uint64_t));
    to += length;
  }
  std::memcpy(begin, &lengths, kCount / 2);
  return to;
}

constexpr uint64_t kMaskOfLength[] = {0,          0xff,         0xffff,         0xffffff,
                                      0xffffffff, 0xffffffffff, 0xffffffffffff, 0xffffffffffffff,
                                      UINT64_MAX};

constexpr bool has_length_above_8(uint64_t lengths) {
  constexpr uint64_t kSevens = 0x7777777777777777;
  return (lengths & ~kSevens & ((lengths & kSevens) + kSevens)) != 0;
}

// Returns how many bytes the numbers take. It reads a whole word for each.
template <size_t kCount>
size_t read_numbers(const std::byte* from, uint64_t lengths,
                    std::array<uint64_t, kCount>& numbers) {
  size_t at = 0;
#pragma GCC unroll 16
  for (uint64_t& number : numbers) {
    const size_t length = lengths & 15;
    uint64_t word = 0;
    std::memcpy(&word, from + at, sizeof word);
    number = word & kMaskOfLength[length];
    at += length;
    lengths >>= 4;
  }
  return at;
}

template <size_t kCount>
bool take_numbers(std::span<const std::byte>& bytes, std::array<uint64_t, kCount>& numbers) {
  // Whole words are read, so the end of a body is read from a padded copy.
  std::array<std::byte, kCount / 2 + sizeof numbers> padded;
  const std::byte* from = bytes.data();
  if (bytes.size() < padded.size()) [[unlikely]] {
    padded = {};
    std::ranges::copy(bytes, padded.begin());
    from = padded.data();
  }
  uint64_t lengths = 0;
  std::memcpy(&lengths, from, sizeof lengths);
  lengths &= kMaskOfLength[kCount / 2];
  if (has_length_above_8(lengths)) return false;
  const size_t at = kCount / 2 + read_numbers(from + kCount / 2, lengths, numbers);
  if (at > bytes.size()) return false;
  bytes = bytes.subspan(at);
  return true;
}

// Works as take_numbers() does, but returns only the first numbers of the `kCount`.
template <size_t kCount, size_t kWanted>
bool pass_numbers(std::span<const std::byte>& bytes, std::array<uint64_t, kWanted>& first) {
  constexpr uint64_t kOnes = 0x0101010101010101;
  static_assert(kCount < 16 && kWanted <= kCount);
  if (bytes.size() < kCount / 2 + kCount * sizeof(uint64_t)) [[unlikely]] {
    std::array<uint64_t, kCount> all{};
    const bool is_taken = take_numbers(bytes, all);
    std::copy_n(all.begin(), kWanted, first.begin());
    return is_taken;
  }
  uint64_t lengths = 0;
  std::memcpy(&lengths, bytes.data(), sizeof lengths);
  lengths &= kMaskOfLength[kCount / 2];
  if (has_length_above_8(lengths)) return false;
  read_numbers(bytes.data() + kCount / 2, lengths, first);
  const uint64_t pairs = (lengths & 15 * kOnes) + (lengths >> 4 & 15 * kOnes);
  bytes = bytes.subspan(kCount / 2 + (pairs * kOnes >> 56));
  return true;
}

template <class Numbers>
bool pass_group(std::span<const std::byte>& bytes) {
  std::array<uint64_t, 0> none{};
  return pass_numbers<std::tuple_size_v<Numbers>>(bytes, none);
}

std::byte* put_text(const uint64_t* words, size_t size, std::byte* to) {
  if (size != 0) std::memcpy(to, words, size);
  return to + size;
}

// Fills the rest of the words with zeros.
bool take_text(std::span<const std::byte>& bytes, size_t size, std::span<uint64_t> words) {
  if (size > bytes.size()) return false;
  if (words.empty()) return true;
  std::ranges::fill(words.subspan(size / sizeof(uint64_t)), 0);
  std::ranges::copy(bytes.first(size), std::as_writable_bytes(words).begin());
  bytes = bytes.subspan(size);
  return true;
}

}  // namespace

// A user is the number of its bytes without the zeros at its end, and these bytes.
std::byte* PaymentCoder::encode_user(std::span<const uint64_t> user, std::byte* to) {
  if (user.empty()) return to;
  if (std::equal(user.begin(), user.end(), user_)) {
    *to = std::byte{kSameUser};
    return to + 1;
  }
  std::ranges::copy(user, user_);
  auto text = std::as_bytes(user);
  while (!text.empty() && text.back() == std::byte{}) text = text.first(text.size() - 1);
  *to = static_cast<std::byte>(text.size());
  return put_text(user.data(), text.size(), to + 1);
}

bool PaymentCoder::decode_user(std::span<const std::byte>& bytes, std::span<uint64_t> user) {
  if (user.empty()) return true;
  if (bytes.empty()) return false;
  const auto size = static_cast<uint8_t>(bytes[0]);
  bytes = bytes.subspan(1);
  if (size != kSameUser &&
      (size > user.size_bytes() || !take_text(bytes, size, {user_, user.size()})))
    return false;
  std::copy_n(user_, user.size(), user.begin());
  return true;
}

std::byte* PaymentCoder::encode_extension(const commit::PaymentImage& payment, Position position,
                                          std::byte* to) {
  const commit::PaymentExtension& extension = payment.extension;
  const commit::ExtensionShape shape = extension.shape;
  CASBOOK_ASSERT(shape.is_valid());
  to =
      put_numbers(ShapeNumbers{shape.pack(), extension.credited_amount ^ payment.words.amount}, to);
  for (const commit::PaidPosting& posting : std::span(extension.further, shape.postings - 2))
    to = put_numbers(PostingNumbers{posting.account, posting.amount, fold_sign(posting.before),
                                    subtract_from(position.value, posting.version)},
                     to);
  if (shape.has_id_rest) {
    IdRestNumbers rest{};
    for (size_t i = 0; i < commit::kIdRestWords; ++i)
      rest[i] = extension.id_rest[i] ^ std::exchange(id_rest_[i], extension.id_rest[i]);
    std::ranges::copy(extension.former_rest, rest.begin() + commit::kIdRestWords);
    to = put_numbers(rest, to);
  }
  if (shape.is_placed)
    to = put_numbers(PlacedNumbers{extension.placed_content,
                                   subtract_from(position.value, extension.slots_version)},
                     to);
  to = put_text(extension.id_text, shape.id_text_bytes, to);
  to = put_text(extension.reference, shape.reference_bytes, to);
  return encode_user({extension.user, shape.user_words}, to);
}

bool PaymentCoder::decode_extension(std::span<const std::byte>& bytes, Position position,
                                    commit::PaymentImage& payment) {
  commit::PaymentExtension& extension = payment.extension;
  ShapeNumbers head;
  if (!take_numbers(bytes, head)) return false;
  const auto shape = commit::ExtensionShape::unpack(static_cast<uint32_t>(head[0]));
  if (!shape.is_valid() || shape.pack() != head[0]) return false;
  extension.shape = shape;
  extension.credited_amount = head[1] ^ payment.words.amount;
  for (commit::PaidPosting& posting : std::span(extension.further, shape.postings - 2)) {
    PostingNumbers numbers;
    if (!take_numbers(bytes, numbers)) return false;
    posting = {.account = numbers[0],
               .amount = numbers[1],
               .version = subtract_from(position.value, numbers[3]),
               .before = unfold_sign(numbers[2])};
  }
  if (shape.has_id_rest) {
    IdRestNumbers rest;
    if (!take_numbers(bytes, rest) || rest.back() != 0) return false;
    for (size_t i = 0; i < commit::kIdRestWords; ++i) extension.id_rest[i] = id_rest_[i] ^= rest[i];
    std::copy_n(rest.begin() + commit::kIdRestWords, commit::kPaidEntryWords,
                extension.former_rest);
  }
  if (shape.is_placed) {
    PlacedNumbers placed;
    if (!take_numbers(bytes, placed)) return false;
    extension.placed_content = placed[0];
    extension.slots_version = subtract_from(position.value, placed[1]);
  }
  return take_text(bytes, shape.id_text_bytes, {extension.id_text, shape.id_text_words()}) &&
         take_text(bytes, shape.reference_bytes,
                   {extension.reference, commit::count_reference_words(shape.reference_bytes)}) &&
         decode_user(bytes, {extension.user, shape.user_words});
}

bool PaymentCoder::skip_extension(std::span<const std::byte>& bytes) {
  std::array<uint64_t, 1> head{};
  if (!pass_numbers<std::tuple_size_v<ShapeNumbers>>(bytes, head)) return false;
  const auto shape = commit::ExtensionShape::unpack(static_cast<uint32_t>(head[0]));
  if (!shape.is_valid()) return false;
  for (uint32_t posting = 2; posting < shape.postings; ++posting)
    if (!pass_group<PostingNumbers>(bytes)) return false;
  if (shape.has_id_rest) {
    std::array<uint64_t, commit::kIdRestWords> rest{};
    if (!pass_numbers<std::tuple_size_v<IdRestNumbers>>(bytes, rest)) return false;
    for (size_t i = 0; i < rest.size(); ++i) id_rest_[i] ^= rest[i];
  }
  if (shape.is_placed && !pass_group<PlacedNumbers>(bytes)) return false;
  const size_t text_bytes = shape.id_text_bytes + shape.reference_bytes;
  if (text_bytes > bytes.size()) return false;
  bytes = bytes.subspan(text_bytes);
  uint64_t user[commit::kUserWordsMax];
  return decode_user(bytes, {user, shape.user_words});
}

[[CASBOOK_FLATTEN, gnu::hot]] bool PaymentCoder::skip(std::span<const std::byte>& bytes) {
  std::span<const std::byte> rest = bytes;
  if (rest.empty()) return false;
  const auto flags = static_cast<uint8_t>(rest[0]);
  if (!(flags & kIsPayment) || flags > kAllPaymentFlags) return false;
  rest = rest.subspan(1);
  std::array<uint64_t, 3> id_and_answer{};
  if (!pass_numbers<std::tuple_size_v<CommonNumbers>>(rest, id_and_answer)) return false;
  if (flags & kHasEvicted && !pass_group<EvictedNumbers>(rest)) return false;
  if (flags & kHasRare && !pass_group<RareNumbers>(rest)) return false;
  if (flags & kHasExtension && !skip_extension(rest)) return false;
  id_[0] ^= id_and_answer[0];
  id_[1] ^= id_and_answer[1];
  answer_ ^= id_and_answer[2];
  bytes = rest;
  return true;
}

void PaymentCoder::remember(const commit::PaymentWords& words) {
  answer_ = words.answer;
  id_[0] = words.id[0];
  id_[1] = words.id[1];
}

[[CASBOOK_FLATTEN, gnu::hot]] size_t PaymentCoder::encode(const commit::PaymentImage& payment,
                                                          Position position,
                                                          std::span<std::byte> into) {
  const commit::PaymentWords& words = payment.words;
  CASBOOK_ASSERT(into.size() >= packed_bytes_max(words));
  CASBOOK_ASSERT(commit::term_of(words) == position.term());
  const commit::PaymentPlaces places = commit::places_of(words);
  const CommonNumbers common{words.id[0] ^ id_[0],
                             words.id[1] ^ id_[1],
                             words.answer ^ answer_,
                             words.amount,
                             places.debited,
                             places.credited,
                             fold_sign(words.before[0]),
                             fold_sign(words.before[1]),
                             subtract_from(position.value, words.version[0]),
                             subtract_from(position.value, words.version[1]),
                             places.bucket << 3 | places.entry,
                             subtract_from(position.value, words.bucket_version),
                             words.prints,
                             commit::print_of(words)};
  const EvictedNumbers evicted{words.former[0], words.former[1],
                               xor_with(words.answer, words.former[2]), words.former[3]};
  // The record names GONE only if it changes.
  const bool moves_gone = words.gone[0] != words.gone[1];
  const RareNumbers rare{commit::code_of(words),
                         words.user_data[0],
                         words.user_data[1],
                         places.lease_plus_1,
                         subtract_from(position.value, words.token),
                         moves_gone ? words.gone[0] : 0,
                         words.gone[0] ^ words.gone[1],
                         0};
  uint8_t flags = kIsPayment | (commit::is_credit_first(words) ? kIsCreditFirst : 0);
  std::byte* end = put_numbers(common, into.data() + 1);
  if (has_any(evicted)) {
    flags |= kHasEvicted;
    end = put_numbers(evicted, end);
  }
  if (has_any(rare)) {
    flags |= kHasRare;
    end = put_numbers(rare, end);
  }
  if (commit::is_extended(words)) {
    flags |= kHasExtension;
    end = encode_extension(payment, position, end);
  }
  into[0] = std::byte{flags};
  remember(words);
  return static_cast<size_t>(end - into.data());
}

[[CASBOOK_FLATTEN, gnu::hot]] bool PaymentCoder::decode(std::span<const std::byte>& bytes,
                                                        Position position,
                                                        commit::PaymentImage& payment) {
  commit::PaymentWords& words = payment.words;
  if (bytes.empty() || position.term() > kTermMax) return false;
  const auto flags = static_cast<uint8_t>(bytes[0]);
  if (!(flags & kIsPayment) || flags > kAllPaymentFlags) return false;
  bytes = bytes.subspan(1);
  CommonNumbers common;
  EvictedNumbers evicted{};
  RareNumbers rare{};
  if (!take_numbers(bytes, common)) return false;
  if (flags & kHasEvicted && !take_numbers(bytes, evicted)) return false;
  if (flags & kHasRare && !take_numbers(bytes, rare)) return false;
  const auto [id_0, id_1, answer, amount, debited, credited, before_0, before_1, version_0,
              version_1, bucket_and_entry, bucket_version, prints, print] = common;
  const auto [code, data_0, data_1, lease_plus_1, token, gone, gone_change, reserved] = rare;
  commit::PaymentPlaces places{.debited = debited,
                               .credited = credited,
                               .bucket = bucket_and_entry >> 3,
                               .entry = bucket_and_entry & 7,
                               .lease_plus_1 = lease_plus_1};
  if ((debited | credited) > commit::kAccountMask || places.bucket > commit::kBucketMask ||
      lease_plus_1 > commit::kLeaseMask || print > UINT16_MAX || code > UINT32_MAX ||
      (gone | gone_change) > commit::kGoneMask || reserved != 0)
    return false;
  // All fields are named, because the compiler would otherwise clear the whole struct first.
  words = {.head = commit::make_payment_head(code, position.term(), print, flags & kIsCreditFirst),
           .answer = answer ^ answer_,
           .id = {id_0 ^ id_[0], id_1 ^ id_[1]},
           .amount = amount,
           .accounts = 0,
           .user_data = {data_0, data_1},
           .version = {subtract_from(position.value, version_0),
                       subtract_from(position.value, version_1)},
           .before = {unfold_sign(before_0), unfold_sign(before_1)},
           .places = 0,
           .token = subtract_from(position.value, token),
           .bucket_version = subtract_from(position.value, bucket_version),
           .prints = prints,
           .former = {evicted[0], evicted[1], xor_with(answer ^ answer_, evicted[2]), evicted[3]},
           .gone = {gone, gone ^ gone_change}};
  if (flags & kHasExtension) {
    if (!decode_extension(bytes, position, payment)) return false;
    places.extension_slots = payment.extension.shape.slots();
  }
  commit::set_places(words, places);
  remember(words);
  return true;
}

}  // namespace casbook::journal
