// The 128 bits that a text says where it is a UUID or a ULID.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace casbook::base {

struct IdBits {
  uint64_t high = 0, low = 0;
  bool has_lower_case = false;  // of a ULID

  // Of a UUIDv7 and of a ULID: milliseconds since 1970, the 48 bits at the top of both.
  int64_t time_ms() const { return static_cast<int64_t>(high >> 16); }
  // RFC 9562, section 5.7: version 7, variant 10.
  bool is_version_7() const { return (high >> 12 & 15) == 7 && low >> 62 == 2; }
};

// 8-4-4-4-12 hexadecimal digits of either case.
std::optional<IdBits> read_uuid(std::string_view text);
// The same in braces.
std::optional<IdBits> read_braced_uuid(std::string_view text);
// 32 hexadecimal digits of either case, not all of them decimal.
std::optional<IdBits> read_plain_uuid(std::string_view text);
// 26 characters of Crockford's base 32, of either case and not all of them decimal, whose date lies
// in the years 2015 to 2100. Other ids look like ULIDs too, but for the date.
std::optional<IdBits> read_ulid(std::string_view text);

}  // namespace casbook::base
