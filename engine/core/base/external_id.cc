// Ids of callers: which of the three kinds a text is, and the way back.
//
// A number has no leading zero, a UUID with hyphens is kept as bits, a text that could be read as
// either is never kept as text. A UUID or ULID in another form is a text, so that it is shown as it
// was given; canonical() says which ids are one.
#include <casbook/types.h>

#include <algorithm>
#include <bit>
#include <charconv>
#include <cstring>
#include <optional>
#include <type_traits>

#include "base/assert.h"
#include "base/blake2b.h"
#include "base/id_bits.h"
#include "base/id_spelling.h"
#include "base/limits.h"
#include "base/quote.h"

namespace casbook {
namespace {

__extension__ using Wide = unsigned __int128;
using Words = std::array<uint64_t, 5>;

constexpr size_t kNumberDigitsMax = 38;
constexpr size_t kHalfDigits = 19;                                   // what 64 bits hold whole
constexpr uint64_t kHalfEnd = 10'000'000'000'000'000'000u;           // 10^19
constexpr Wide kNumberEnd = static_cast<Wide>(kHalfEnd) * kHalfEnd;  // 10^38
constexpr uint8_t kBinaryBytes = 16;                                 // a number or a UUID
constexpr size_t kUuidTextBytes = 36;
constexpr char kHexDigits[] = "0123456789abcdef";

static_assert(kNumberEnd < ~Wide{0} && kNumberEnd / kHalfEnd == kHalfEnd, "38 digits fit 128 bits");
static_assert(kNumberDigitsMax == 2 * kHalfDigits);
static_assert(sizeof(Words) == kIdBytesMax && kAccountIdBytesMax <= kPaymentIdBytesMax);
static_assert(std::endian::native == std::endian::little, "words hold a text's bytes in order");
static_assert(sizeof(ExternalId) == kPaymentIdBytesMax + 48 &&
              std::is_trivially_copyable_v<ExternalId>);
static_assert(sizeof(PaymentId) == sizeof(ExternalId) && sizeof(AccountId) == sizeof(ExternalId));
static_assert(sizeof(Position) == 8 && std::is_trivially_copyable_v<Position>);

bool is_digit(char c) { return c >= '0' && c <= '9'; }

bool is_number(std::string_view text) {
  if (text.empty() || text.size() > kNumberDigitsMax) return false;
  if (text[0] == '0' && text.size() > 1) return false;
  for (const char c : text) {
    if (!is_digit(c)) return false;
  }
  return true;
}

ExternalId number_of(std::string_view digits) {
  Wide value = 0;
  for (const char c : digits) value = value * 10 + static_cast<unsigned>(c - '0');
  return ExternalId::of_number(static_cast<uint64_t>(value >> 64), static_cast<uint64_t>(value));
}

// Stores by 16 bytes, as the caller is about to copy it: a load cannot be forwarded from two
// smaller stores, which cost a payment 7 ns.
[[gnu::always_inline]] inline ExternalId short_id(ExternalId::Kind kind, uint64_t size,
                                                  const Words& words) {
  using TwoWords [[gnu::vector_size(16)]] = uint64_t;
  const struct {
    TwoWords long_text[kPaymentIdBytesMax / sizeof(TwoWords)];
    TwoWords rest[3];
  } parts{{}, {{words[0], words[1]}, {words[2], words[3]}, {words[4], static_cast<uint64_t>(kind) | size << 8}}};
  return std::bit_cast<ExternalId>(parts);
}

ExternalId binary_id(ExternalId::Kind kind, uint64_t high, uint64_t low) {
  return short_id(kind, kBinaryBytes, {low, high});
}

// Returns up to eight bytes from `at` on, filled up with zeros. It stores nothing, for the same
// reason.
[[gnu::always_inline]] inline uint64_t load_text_word(std::string_view text, size_t at) {
  uint64_t word = 0;
  if (at >= text.size()) return 0;
  if (text.size() < sizeof word) {
    for (size_t i = text.size(); i-- > 0;) word = word << 8 | static_cast<unsigned char>(text[i]);
    return word;
  }
  const size_t from = std::min(at, text.size() - sizeof word);
  std::memcpy(&word, text.data() + from, sizeof word);
  return word >> 8 * (at - from);
}

// Returns whether any of the eight bytes is below 0x20, or is 0x7f.
bool has_control_byte(uint64_t bytes) {
  constexpr uint64_t kOnes = 0x0101010101010101;
  const auto find_below = [](uint64_t word, uint64_t limit) {
    return (word - limit * kOnes) & ~word & 0x80 * kOnes;
  };
  return (find_below(bytes, 0x20) | find_below(bytes ^ 0x7f * kOnes, 1)) != 0;
}

bool is_plain_text(std::string_view text) {
  uint64_t bytes = 0x2020202020202020;
  if (text.size() < sizeof bytes) {
    for (const char c : text) bytes = bytes << 8 | static_cast<unsigned char>(c);
    return !text.empty() && !has_control_byte(bytes);
  }
  for (size_t at = 0; at < text.size(); at += sizeof bytes) {
    std::memcpy(&bytes, text.data() + std::min(at, text.size() - sizeof bytes), sizeof bytes);
    if (has_control_byte(bytes)) return false;
  }
  return true;
}

constexpr std::string_view kDigestPrefix = "long:";

// The prefix, then the first 175 bits of the hash as 35 digits of base 32, the lowest bits first.
Words digest_of(std::string_view text) {
  constexpr char kDigits[] = "abcdefghijklmnopqrstuvwxyz234567";
  const auto hash = base::blake2b_256(text);
  std::array<char, kIdBytesMax> digest;
  kDigestPrefix.copy(digest.data(), kDigestPrefix.size());
#pragma GCC unroll 35
  for (size_t i = 0; i < kIdBytesMax - kDigestPrefix.size(); ++i) {
    const size_t word = 5 * i / 64;
    const Wide bits = static_cast<Wide>(hash[word + 1]) << 64 | hash[word];
    digest[kDigestPrefix.size() + i] = kDigits[static_cast<size_t>(bits >> 5 * i % 64) & 31];
  }
  return std::bit_cast<Words>(digest);
}

// A view into the words: they have to live as long.
std::string_view bytes_of(const Words& words, size_t size) {
  return {reinterpret_cast<const char*>(words.data()), size};
}

// Each writes to `out`, of kIdBytesMax bytes, and returns how many.
size_t write_number(Wide value, char* out) {
  const auto upper = static_cast<uint64_t>(value / kHalfEnd);
  const auto lower = static_cast<uint64_t>(value % kHalfEnd);
  char* const end = out + kIdBytesMax;
  if (upper == 0) return static_cast<size_t>(std::to_chars(out, end, lower).ptr - out);
  char tail[kHalfDigits];
  const char* const tail_end = std::to_chars(tail, tail + kHalfDigits, lower).ptr;
  char* at = std::to_chars(out, end, upper).ptr;
  at = std::fill_n(at, kHalfDigits - static_cast<size_t>(tail_end - tail), '0');
  return static_cast<size_t>(std::copy(static_cast<const char*>(tail), tail_end, at) - out);
}

size_t write_uuid(Wide value, char* out) {
  for (size_t i = kUuidTextBytes; i-- > 0;) {
    const bool is_hyphen = i == 8 || i == 13 || i == 18 || i == 23;
    out[i] = is_hyphen ? '-' : kHexDigits[static_cast<unsigned>(value) & 15];
    if (!is_hyphen) value >>= 4;
  }
  return kUuidTextBytes;
}

// Without "urn:uuid:" where a UUID stands behind it: with that it is longer than an id may be.
std::string_view without_urn(std::string_view text) {
  constexpr std::string_view kUrn = "urn:uuid:";
  if (text.size() != kUrn.size() + kUuidTextBytes) return text;
  for (size_t i = 0; i < kUrn.size(); ++i)
    if (text[i] != kUrn[i] && (kUrn[i] == ':' || text[i] != kUrn[i] - 0x20)) return text;
  const std::string_view uuid = text.substr(kUrn.size());
  return base::read_uuid(uuid) ? uuid : text;
}

}  // namespace

// The empty id when the text is none.
ExternalId ExternalId::classify(std::string_view text) {
  if (is_number(text)) return number_of(text);
  if (const auto uuid = base::read_uuid(text)) return of_uuid(uuid->high, uuid->low);
  if (text.size() > kIdBytesMax || !is_plain_text(text)) return {};
  return short_id(Kind::text, text.size(),
                  {load_text_word(text, 0), load_text_word(text, 8), load_text_word(text, 16),
                   load_text_word(text, 24), load_text_word(text, 32)});
}

ExternalId ExternalId::of_long_text(std::string_view text) {
  CASBOOK_ASSERT(text.size() > kIdBytesMax && text.size() <= kPaymentIdBytesMax);
  ExternalId id;
  if (!is_plain_text(text)) return id;
  text.copy(id.long_text_.data(), text.size());
  id.words_ = digest_of(text);
  id.kind_ = Kind::text;
  id.size_ = static_cast<uint8_t>(text.size());
  return id;
}

Result<ExternalId> ExternalId::parse(std::string_view text) {
  return parse_at_most(text, kPaymentIdBytesMax);
}

Result<ExternalId> ExternalId::parse_at_most(std::string_view text, uint32_t bytes_max) {
  CASBOOK_ASSERT(bytes_max >= kIdBytesMax && bytes_max <= kPaymentIdBytesMax);
  const std::string_view trimmed = base::trim_blanks(text);
  const std::string_view bare = without_urn(trimmed);
  const bool is_long = bare.size() > kIdBytesMax && bare.size() <= bytes_max;
  ExternalId id = is_long ? of_long_text(bare) : classify(bare);
  if (id.kind_ != Kind::none) return id;
  const bool is_blank = trimmed.empty() && !text.empty();
  return Error{.code = Code::bad_argument,
               .detail = "id " + base::quoted(text) + ": expected 1 to " +
                         std::to_string(bytes_max) + " bytes without control characters" +
                         (is_blank ? ", but it has only blanks" : "")};
}

ExternalId ExternalId::of_number(uint64_t high, uint64_t low) {
  if ((static_cast<Wide>(high) << 64 | low) >= kNumberEnd) return {};
  static_assert(offsetof(ExternalId, kind_) == 168 && offsetof(ExternalId, size_) == 169);
  return binary_id(Kind::number, high, low);
}

ExternalId ExternalId::of_uuid(uint64_t high, uint64_t low) {
  return binary_id(Kind::uuid, high, low);
}

ExternalId ExternalId::of_words(Kind kind, uint8_t size, const Words& words) {
  ExternalId id;
  if (kind == Kind::number && size == kBinaryBytes) id = of_number(words[1], words[0]);
  if (kind == Kind::uuid && size == kBinaryBytes) id = of_uuid(words[1], words[0]);
  if (kind == Kind::text && size <= kIdBytesMax) id = classify(bytes_of(words, size));
  if (kind == Kind::text && size > kIdBytesMax && size <= kPaymentIdBytesMax &&
      bytes_of(words, kIdBytesMax).starts_with(kDigestPrefix))
    id = classify(bytes_of(words, kIdBytesMax));
  // Bytes behind the text, high words of a number, a text that is a number: none of ours.
  return id.kind_ == kind && id.words_ == words ? id : ExternalId{};
}

int64_t ExternalId::own_time_ms() const {
  std::optional<base::IdBits> uuid;
  if (kind_ == Kind::uuid) uuid = base::IdBits{words_[1], words_[0]};
  if (kind_ == Kind::text && !has_digest()) {
    const std::string_view text = base::trim_blanks(bytes_of(words_, size_));
    if (const auto ulid = base::read_ulid(text)) return ulid->time_ms();
    uuid = base::read_braced_uuid(text);
  }
  return uuid && uuid->is_version_7() ? uuid->time_ms() : -1;
}

ExternalId ExternalId::canonical() const {
  if (has_digest()) return classify(bytes_of(words_, kIdBytesMax));
  ExternalId id = *this;
  if (kind_ != Kind::text || base::is_canonical_text(id)) return id;
  const std::string_view text = base::trim_blanks(bytes_of(words_, size_));
  auto uuid = base::read_plain_uuid(text);
  if (!uuid) uuid = base::read_braced_uuid(text);
  if (uuid) return of_uuid(uuid->high, uuid->low);
  // A stored record can have an ID with blanks around it, or of blanks alone.
  if (text.size() != size_ && !text.empty()) id = classify(text);
  if (base::read_ulid(text))
    for (uint64_t& word : id.words_) word &= ~(word >> 1 & 0x2020202020202020);  // to upper case
  return id;
}

bool ExternalId::operator==(const ExternalId& other) const {
  if (base::is_same_text(*this, other)) return true;
  const auto is_canonical = [](const ExternalId& id) {
    return id.kind_ != Kind::text || base::is_canonical_text(id);
  };
  if (is_canonical(*this) && is_canonical(other)) return false;
  return base::is_same_text(canonical(), other.canonical());
}

size_t ExternalId::write(char* out) const {
  const Wide value = static_cast<Wide>(words_[1]) << 64 | words_[0];
  switch (kind_) {
    case Kind::none:
      return 0;
    case Kind::number:
      return write_number(value, out);
    case Kind::uuid:
      return write_uuid(value, out);
    case Kind::text:
      return bytes_of(words_, has_digest() ? kIdBytesMax : size_).copy(out, kIdBytesMax);
  }
  return 0;
}

std::string ExternalId::text() const {
  if (has_digest()) return std::string(long_text());
  char bytes[kIdBytesMax];
  return {bytes, write(bytes)};
}

}  // namespace casbook
