#include "shared/stored_key.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <vector>

#include <sodium.h>

#include <casbook/lease.h>
#include <casbook/slots.h>

#include "base/assert.h"
#include "base/limits.h"

namespace casbook::gateway {

namespace {

using namespace std::string_view_literals;

constexpr std::string_view kDigestPrefix = "casbook~";
constexpr std::string_view kEncodedMark = "\0cb"sv;
constexpr size_t kKeyHeadBytes = 9;
constexpr size_t kKeyDigestBytes = 16;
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

std::string make_digest_name(KeyName name) {
  const std::string message = static_cast<char>(name.database) + std::string(name.key);
  std::array<unsigned char, kKeyDigestBytes> digest{};
  crypto_generichash(digest.data(), digest.size(),
                     reinterpret_cast<const unsigned char*>(message.data()), message.size(),
                     nullptr, 0);
  constexpr int kVariant = sodium_base64_VARIANT_URLSAFE_NO_PADDING;
  std::array<char, 2 * kKeyDigestBytes> text{};
  sodium_bin2base64(text.data(), text.size(), digest.data(), digest.size(), kVariant);
  return std::string(kDigestPrefix) + "{" + std::to_string(find_tag_of_slot(slot_of(name.key))) +
         "}" + text.data();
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

size_t read_size(std::string_view bytes) {
  return static_cast<uint8_t>(bytes[0]) | size_t{static_cast<uint8_t>(bytes[1])} << 8;
}

std::string_view slice(std::string_view bytes, size_t first, size_t count) {
  return bytes.substr(std::min(first, bytes.size()), count);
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

bool is_encoded(std::string_view stored) {
  return stored.size() >= kKeyHeadBytes && stored.starts_with(kEncodedMark);
}

bool fits_plainly(std::string_view key, KeyType type, std::string_view value) {
  return type == KeyType::string && key.size() + value.size() <= kLeaseTextBytesMax &&
         !is_encoded(value);
}

std::string encode_key(KeyName name, KeyType type, std::string_view value) {
  CASBOOK_ASSERT(name.key.size() <= kDerivedKeyBytesMax && value.size() <= kValueBytesMax);
  const std::string_view key = is_own_lease_name(name) ? std::string_view() : name.key;
  std::string bytes(kEncodedMark);
  bytes += {static_cast<char>(type), static_cast<char>(name.database)};
  append_size(bytes, value.size());
  append_size(bytes, key.size());
  return bytes.append(value).append(key);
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

}  // namespace casbook::gateway
