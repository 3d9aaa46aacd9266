#include "support/stored_key.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <vector>

#include <casbook/lease.h>
#include <casbook/slots.h>

#include "base/assert.h"
#include "base/blake2b.h"
#include "base/error.h"
#include "base/limits.h"
#include "base/quote.h"

namespace casbook {

namespace {

using namespace std::string_view_literals;

constexpr std::string_view kDigestPrefix = "casbook~";
constexpr std::string_view kEncodedMark = "\0cb"sv;
constexpr size_t kKeyHeadBytes = 9;
constexpr size_t kKeyDigestBytes = 16;
constexpr std::string_view kOmissionMark = "...";
constexpr size_t kPartNameBytesMax = 40;
constexpr size_t kPartBytes = kLeaseTextBytesMax - kPartNameBytesMax;

// Returns the lowest number that is a hash tag of the slot.
uint32_t find_tag_of_slot(uint32_t slot) {
  static const std::vector<uint32_t> tags = [] {
    std::vector<uint32_t> found(kSlotCount);
    for (uint32_t number = 1, missing = kSlotCount; missing != 0; ++number) {
      uint32_t& tag = found[slot_of(std::to_string(number))];
      if (tag != 0) continue;
      tag = number;
      --missing;
    }
    return found;
  }();
  return tags[slot];
}

// Writes base64url without padding (RFC 4648).
std::string write_key_digest(std::array<uint64_t, 2> digest) {
  constexpr char kDigits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::array<uint8_t, kKeyDigestBytes + 1> bytes{};
  std::memcpy(bytes.data(), digest.data(), kKeyDigestBytes);
  std::string text;
  for (size_t bit = 0; bit < 8 * kKeyDigestBytes; bit += 6)
    text += kDigits[(bytes[bit / 8] << 8 | bytes[bit / 8 + 1]) >> (10 - bit % 8) & 63];
  return text;
}

std::string make_digest_name(KeyName name) {
  const std::string message = static_cast<char>(name.database) + std::string(name.key);
  return std::string(kDigestPrefix) + "{" + std::to_string(find_tag_of_slot(slot_of(name.key))) +
         "}" + write_key_digest(base::blake2b_128(message));
}

std::string name_companion(std::string_view lease, char suffix) {
  std::string name =
      lease.starts_with(kDigestPrefix) ? std::string(lease) : make_digest_name({.key = lease});
  name += {'.', suffix};
  CASBOOK_ASSERT(name.size() <= kPartNameBytesMax);
  return name;
}

// Every lock command asks this, so it looks at eight bytes at a time. The last word may overlap.
bool has_control_byte(std::string_view text) {
  constexpr uint64_t kOnes = 0x0101010101010101;
  const auto has_byte_below = [](uint64_t word, uint64_t bound) {
    return ((word - bound * kOnes) & ~word & 0x80 * kOnes) != 0;
  };
  uint64_t word = 0;
  if (text.size() < sizeof word)
    return std::ranges::any_of(text, [](unsigned char c) { return c < 0x20 || c == 0x7f; });
  for (size_t at = 0; at < text.size(); at += sizeof word) {
    std::memcpy(&word, text.data() + std::min(at, text.size() - sizeof word), sizeof word);
    if (has_byte_below(word, 0x20) || has_byte_below(word ^ 0x7f * kOnes, 1)) return true;
  }
  return false;
}

void append_size(std::string& bytes, size_t size) {
  bytes += {static_cast<char>(size & 0xff), static_cast<char>(size >> 8)};
}

std::string write_encoded(uint32_t database, KeyType type, std::string_view value,
                          std::string_view key) {
  std::string bytes(kEncodedMark);
  bytes += {static_cast<char>(type), static_cast<char>(database)};
  append_size(bytes, value.size());
  append_size(bytes, key.size());
  return bytes.append(value).append(key);
}

size_t read_size(std::string_view bytes) {
  return static_cast<uint8_t>(bytes[0]) | size_t{static_cast<uint8_t>(bytes[1])} << 8;
}

std::string_view slice(std::string_view bytes, size_t first, size_t count) {
  return bytes.substr(std::min(first, bytes.size()), count);
}

// Keeps both ends, where a name has its prefix and its date, and splits no character of UTF-8.
std::string omit_middle(std::string_view text, size_t bytes_max) {
  if (text.size() <= bytes_max) return std::string(text);
  const auto is_within_character = [&](size_t at) { return (text[at] & 0xc0) == 0x80; };
  const size_t kept = bytes_max - kOmissionMark.size();
  size_t head_end = kept - kept / 2;
  size_t tail_begin = text.size() - kept / 2;
  while (head_end != 0 && is_within_character(head_end)) --head_end;
  while (tail_begin != text.size() && is_within_character(tail_begin)) ++tail_begin;
  return std::string(text.substr(0, head_end)).append(kOmissionMark).append(text, tail_begin);
}

bool is_lock_name(std::string_view name) {
  return !name.empty() && name.size() <= kKeyBytesMax && !has_control_byte(name);
}

bool is_long_name(std::string_view name) {
  return name.size() > kLeaseNameBytesMax && is_lock_name(name);
}

}  // namespace

bool is_own_lease_name(KeyName name) {
  return name.database == 0 && !name.key.empty() && name.key.size() <= kLeaseNameBytesMax &&
         !name.key.starts_with(kDigestPrefix) && !has_control_byte(name.key);
}

std::string lease_name_of(KeyName name) {
  return is_own_lease_name(name) ? std::string(name.key) : make_digest_name(name);
}

std::string name_part(std::string_view lease, size_t part) {
  CASBOOK_ASSERT(part >= 1 && part <= 9);
  return name_companion(lease, static_cast<char>('0' + part));
}

std::string name_count(std::string_view lease) { return name_companion(lease, 'n'); }

bool is_part_or_count(std::string_view lease) {
  return lease.starts_with(kDigestPrefix) && lease[lease.size() - 2] == '.';
}

Result<void> check_lock_name(std::string_view name) {
  if (is_lock_name(name)) return {};
  return base::bad_argument("lease name " + base::quoted(name) +
                            ": expected 1 to 256 bytes without control characters");
}

bool is_reserved_name(std::string_view name) { return name.starts_with(kDigestPrefix); }

std::string lease_name_of_lock(std::string_view name) {
  return is_long_name(name) ? make_digest_name({.key = name}) : std::string(name);
}

size_t count_lock_value_room(std::string_view name) {
  if (!is_long_name(name))
    return kLeaseTextBytesMax - std::min<size_t>(name.size(), kLeaseNameBytesMax);
  constexpr size_t kShownNameBytesMin = 15;
  return kLeaseTextBytesMax - kPartNameBytesMax - kKeyHeadBytes - kShownNameBytesMin;
}

std::string describe_lock(std::string_view name, std::string_view value) {
  CASBOOK_ASSERT(value.size() <= count_lock_value_room(name));
  if (!is_long_name(name)) return std::string(value);
  const size_t used = lease_name_of_lock(name).size() + kKeyHeadBytes + value.size();
  return write_encoded(0, KeyType::string, value, omit_middle(name, kLeaseTextBytesMax - used));
}

bool is_encoded(std::string_view stored) {
  return stored.size() >= kKeyHeadBytes && stored.starts_with(kEncodedMark);
}

bool fits_plainly(std::string_view key, KeyType type, std::string_view value) {
  return type == KeyType::string && key.size() + value.size() <= kLeaseTextBytesMax &&
         !is_encoded(value);
}

std::string encode_key(KeyName name, KeyType type, std::string_view value) {
  CASBOOK_ASSERT(name.key.size() <= kDerivedKeyBytesMax && value.size() <= kValueBytesMax);
  return write_encoded(name.database, type, value, is_own_lease_name(name) ? "" : name.key);
}

std::string_view cut_part(std::string_view encoded, std::string_view lease, size_t part) {
  const size_t own_bytes = kLeaseTextBytesMax - lease.size();
  if (part == 0) return encoded.substr(0, own_bytes);
  return slice(encoded, own_bytes + (part - 1) * kPartBytes, kPartBytes);
}

// A process on the host can store any bytes, so the sizes are limited here.
KeyHead read_key_head(std::string_view lease, std::string_view stored) {
  CASBOOK_ASSERT(is_encoded(stored));
  stored.remove_prefix(kEncodedMark.size());
  KeyHead head{.type = std::min(static_cast<KeyType>(stored[0]), KeyType::list),
               .database = static_cast<uint8_t>(stored[1]),
               .value_bytes = std::min(read_size(stored.substr(2)), kValueBytesMax),
               .key_bytes = std::min(read_size(stored.substr(4)), kDerivedKeyBytesMax)};
  const size_t bytes = kKeyHeadBytes + head.value_bytes + head.key_bytes;
  const size_t own_bytes = std::min(bytes, kLeaseTextBytesMax - lease.size());
  head.parts = (bytes - own_bytes + kPartBytes - 1) / kPartBytes;
  return head;
}

DecodedKey decode_key(std::string_view lease, std::string stored, bool needs_key,
                      const std::function<std::string(const std::string&)>& read_part) {
  const KeyHead head = read_key_head(lease, stored);
  const size_t wanted = kKeyHeadBytes + head.value_bytes + (needs_key ? head.key_bytes : 0);
  for (size_t part = 1; part <= head.parts && stored.size() < wanted; ++part) {
    const std::string more = read_part(name_part(lease, part));
    if (more.empty()) break;
    stored += more;
  }
  DecodedKey decoded{.value = std::string(slice(stored, kKeyHeadBytes, head.value_bytes))};
  if (!needs_key) return decoded;
  decoded.key = lease.starts_with(kDigestPrefix)
                    ? slice(stored, kKeyHeadBytes + head.value_bytes, head.key_bytes)
                    : lease;
  return decoded;
}

}  // namespace casbook
