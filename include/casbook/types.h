// The strong types of casbook: positions, ids, amounts.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <string>
#include <string_view>

#include <casbook/export.h>
#include <casbook/handle.h>
#include <casbook/result.h>

namespace casbook {

// Identifies a commit: the term (at most 32,767) above 48 bits of LSN. Positions grow along the
// log. An LSN alone does not identify a commit, because a rollback lets the book use it again.
// 0 is no position. As text: a decimal number.
struct Position {
  uint64_t value = 0;

  static constexpr Position of(uint64_t term, uint64_t lsn) { return {term << 48 | lsn}; }
  constexpr uint64_t term() const { return value >> 48; }
  constexpr uint64_t lsn() const { return value & ((uint64_t{1} << 48) - 1); }
  constexpr auto operator<=>(const Position&) const = default;
};

constexpr uint32_t kAccountIdBytesMax = 64;
constexpr uint32_t kPaymentIdBytesMax = 128;

// An id given by the caller, of one of three kinds:
//
//  number  1 to 38 digits without a leading zero; "0" is one
//  uuid    8-4-4-4-12 hexadecimal digits of either case, also after "urn:uuid:"; shown in lower
//          case without that
//  text    any other 1 to 128 bytes without control characters (0x00 to 0x1f, 0x7f): kept byte for
//          byte and shown whole, so "007" is not 7. Bytes above 0x7f are not checked to be UTF-8
//
// Programs write one UUID and one ULID in several forms, and a book takes each of them for the same
// account or payment, shown as it was first stored. They compare equal, too:
//
//  a UUID  with and without hyphens, in braces, after "urn:uuid:", in either case. 32 decimal
//          digits are no UUID
//  a ULID  in either case. 26 characters that say a year before 2015 or after 2100 are no ULID, nor
//          are 26 decimal digits
//
// A text of more than 40 bytes compares equal to its digest, which is the id "long:" followed by
// 175 bits of the text's BLAKE2b hash. A digest can name a payment, but not an account.
//
// A UUIDv7 with hyphens and a ULID carry their time, whatever a clock says. A plain value: copied
// freely, no function but text() and a failing parse() allocates.
class CASBOOK_EXPORT ExternalId {
 public:
  enum class Kind : uint8_t { none, number, uuid, text };

  // No id: kind none. Calls that need an id refuse it as bad_argument.
  ExternalId() = default;
  // Blanks, tabs and no-break spaces (U+00A0) around the id are left out.
  // For every id but the empty one, parse(id.text()) is the same id again.
  // bad_argument: empty, blank, longer than 128 bytes, or control characters; the detail quotes the
  // text.
  static Result<ExternalId> parse(std::string_view text);
  // As parse(), with a lower limit. Precondition: it is 40 to 128.
  static Result<ExternalId> parse_at_most(std::string_view text, uint32_t bytes_max);
  // No id when the number has more than 38 digits.
  static ExternalId of_number(uint64_t high, uint64_t low);
  static ExternalId of_number(uint64_t value) { return of_number(0, value); }
  static ExternalId of_uuid(uint64_t high, uint64_t low);  // high: the first 16 digits

  Kind kind() const { return kind_; }
  uint8_t size() const { return size_; }  // bytes: 16 for a number or UUID, the length of a text
  // Numbers and UUIDs: {low, high, 0, 0, 0}. Texts: the bytes, zero-filled, little-endian words.
  // A text of more than 40 bytes has the words of its digest.
  const std::array<uint64_t, 5>& words() const { return words_; }
  bool has_digest() const { return size_ > sizeof words_; }
  // The bytes of a text that has a digest. Empty for any other id.
  std::string_view long_text() const { return {long_text_.data(), has_digest() ? size_ : 0u}; }
  // For ids read back from a record, which is input: no id unless parse, of_number or of_uuid could
  // have made it, in this release or an earlier one, so that damage is seen. The words of
  // a text of more than 40 bytes give its digest.
  static ExternalId of_words(Kind kind, uint8_t size, const std::array<uint64_t, 5>& words);
  // Milliseconds since 1970 that a UUIDv7 with hyphens or a ULID carries, below 2^48; -1: none.
  int64_t own_time_ms() const;
  std::string text() const;

  // The form that all equal ids share: a UUID with hyphens, a ULID in upper case, the digest of a
  // long text, any other as it is. To keep ids in a table of your own, hash its kind() and words().
  ExternalId canonical() const;
  bool operator==(const ExternalId& other) const;

  // Only for `casbook apply`, which marks its payment IDs so that the book keeps the file that they
  // name. A marked ID equals the unmarked one.
  void mark_from_file(bool is_from_file = true) { is_from_file_ = is_from_file; }
  bool is_from_file() const { return is_from_file_; }

 private:
  static ExternalId classify(std::string_view text);
  static ExternalId of_long_text(std::string_view text);
  size_t write(char* out) const;  // its text or digest, at most 40 bytes; returns how many

  // It comes first, so that the rest is next to the other fields that every Payment has.
  std::array<char, kPaymentIdBytesMax> long_text_{};
  std::array<uint64_t, 5> words_{};
  Kind kind_ = Kind::none;
  uint8_t size_ = 0;
  bool is_from_file_ = false;
};

// How far an answer is safe. A level that the book cannot give is refused, never downgraded.
enum class Level : uint8_t {
  memory = 0,   // in this arena: lost with the host, and in a cluster also with the leader's daemon
  durable = 2,  // synced on disk; in a cluster, on the disks of a majority
};

// parse() takes and refuses what ExternalId::parse does, but an account's id has at most 64 bytes.
struct AccountId {
  ExternalId value;
  static Result<AccountId> parse(std::string_view text) {
    const auto id = ExternalId::parse_at_most(text, kAccountIdBytesMax);
    return id ? Result(AccountId{*id}) : id.error();
  }
  bool operator==(const AccountId&) const = default;
};
struct PaymentId {
  ExternalId value;
  static Result<PaymentId> parse(std::string_view text) {
    const auto id = ExternalId::parse(text);
    return id ? Result(PaymentId{*id}) : id.error();
  }
  bool operator==(const PaymentId&) const = default;
};

// Amounts are integers in minor units of their ledger: 0 to 2^63-1 in a posting.
using Amount = int64_t;

// The scale is the number of decimals of the ledger, 0 to 18: at scale 2, "12.3" is 1230. Integers
// only, never rounded. Parsing does not allocate unless it refuses.

// Digits, or digits, a point and digits: "12", "12.3", "007.5000". Leading and trailing zeros are
// accepted, for they change no value. bad_argument, naming the text and what was expected: anything
// else (empty, ".5", "1.", signs, blanks, exponents, separators), a digit other than 0 beyond the
// scale, zero, more than 2^63-1 minor units, a scale above 18.
CASBOOK_EXPORT Result<Amount> parse_amount(std::string_view text, uint32_t scale);
// As parse_amount, but a leading minus and zero are allowed, down to -2^63: limits and balances.
CASBOOK_EXPORT Result<Amount> parse_signed_amount(std::string_view text, uint32_t scale);
// With exactly `scale` decimals: "12.30", "-0.05". parse_signed_amount gives the amount again.
// Precondition: scale is at most 18, as in every ledger; asserted.
CASBOOK_EXPORT std::string format_amount(Amount amount, uint32_t scale);

}  // namespace casbook
