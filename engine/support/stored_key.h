// How a Redis key, or the long name of a lock, is stored in leases. A lease's name has at most 64
// bytes and no control characters, and its name and value have at most 144 bytes together.
//
// A key of database 0 that is a valid name is that lease, so processes on the host can share it.
// Any other key gets a name made from its digest. A short string is the lease's value as it is.
// Everything else is encoded, and continues in further leases, its parts, if it is too long:
//
//   "\0cb" | type:1 | database:1 | bytes of the value:2 | bytes of the key:2 | value | key
//
// A stored counter may be followed by further bytes, which readers ignore.
//
// All these names have a hash tag of the key's slot, so they move between groups together.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include <casbook/result.h>

namespace casbook {

constexpr size_t kKeyBytesMax = 256;
// A library must be able to release every lock that it can take, so its longer keys fit too.
constexpr size_t kDerivedKeyBytesMax = kKeyBytesMax + 128;
constexpr size_t kValueBytesMax = 256;
constexpr uint32_t kKeyLeasesMax = 7;  // with its parts and its count
constexpr uint32_t kDatabaseCount = 16;

// An `owned` key is a string with a count of re-entries. The value of a hash is its only field, and
// its count is that field's number. The value of a list is its only element.
enum class KeyType : uint8_t { string, owned, hash, list };

constexpr bool has_count(KeyType type) { return type == KeyType::owned || type == KeyType::hash; }

struct KeyName {
  uint32_t database = 0;
  std::string_view key;
};

bool is_own_lease_name(KeyName name);
std::string lease_name_of(KeyName name);
// These return the names of the leases that belong to the key's own lease. Parts count from 1.
std::string name_part(std::string_view lease, size_t part);
std::string name_count(std::string_view lease);
bool is_part_or_count(std::string_view lease);

// A client and the command accept a name of up to kKeyBytesMax bytes. A long one stands for the
// same lease as the key of database 0, so its holders exclude each other through every interface.
Result<void> check_lock_name(std::string_view name);
// Returns whether it looks like the name of a digest, which the gateway would store under another.
bool is_reserved_name(std::string_view name);
// An invalid name stays as it is, so the book refuses it.
std::string lease_name_of_lock(std::string_view name);
// Returns how many bytes describe_lock() can keep of a value.
size_t count_lock_value_room(std::string_view name);
// Returns what a holder on the host stores as its value. Such a holder has no parts, so a long name
// loses its middle if it does not fit beside the value. Only listings show it.
std::string describe_lock(std::string_view name, std::string_view value);

bool is_encoded(std::string_view stored);
// Returns whether the value can be stored as it is, in a lease that has the key's name.
bool fits_plainly(std::string_view key, KeyType type, std::string_view value);
std::string encode_key(KeyName name, KeyType type, std::string_view value);
// Returns the bytes of an encoded key that go into the lease itself (part 0) or into a part.
std::string_view cut_part(std::string_view encoded, std::string_view lease, size_t part);

struct KeyHead {
  KeyType type = KeyType::string;
  uint32_t database = 0;
  size_t value_bytes = 0;
  size_t key_bytes = 0;  // 0 if the lease has the key's name
  size_t parts = 0;
};
// Precondition: is_encoded(stored), which is the value of `lease` or the whole encoded key.
KeyHead read_key_head(std::string_view lease, std::string_view stored);

struct DecodedKey {
  std::string value;
  std::string key;
};
// `read_part` returns the value of a part's lease. A part that is missing cuts the result short.
// With `needs_key` false, it reads only the parts that the value needs.
DecodedKey decode_key(std::string_view lease, std::string stored, bool needs_key,
                      const std::function<std::string(const std::string&)>& read_part);

}  // namespace casbook
