// Parses the text of a UUID or a ULID into its 128 bits.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace casbook::base {

struct IdBits {
  uint64_t high = 0, low = 0;
  bool has_lower_case = false;  // of a ULID

  // Returns the timestamp of a UUIDv7 or ULID, in milliseconds since 1970.
  int64_t time_ms() const { return static_cast<int64_t>(high >> 16); }
  // RFC 9562, section 5.7: version 7, variant 10.
  bool is_version_7() const { return (high >> 12 & 15) == 7 && low >> 62 == 2; }
};

// Parses 8-4-4-4-12 hexadecimal digits of either case.
std::optional<IdBits> read_uuid(std::string_view text);
// Parses the same form in braces.
std::optional<IdBits> read_braced_uuid(std::string_view text);
// Parses 32 hexadecimal digits of either case, unless all of them are decimal.
std::optional<IdBits> read_plain_uuid(std::string_view text);
// Parses 26 characters of Crockford's base 32 in either case, unless all are decimal. The date must
// be in the years 2015 to 2100, which excludes most IDs that only resemble a ULID.
std::optional<IdBits> read_ulid(std::string_view text);

}  // namespace casbook::base
