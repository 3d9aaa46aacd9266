// Hashes passwords with Argon2id. Everything here requires that sodium_init() has succeeded.
#pragma once

#include <array>
#include <set>
#include <string>
#include <string_view>

#include <casbook/result.h>

namespace casbook::gateway {

// Both need 19 MiB and tens of milliseconds, so do not call them in the loop's thread. An empty
// hash matches nothing but takes equally long, so that timing does not reveal which users exist.
Result<std::string> hash_password(std::string_view password);
bool matches_hash(const std::string& hash, std::string_view password);

// Remembers which password matched a hash, so that only a user's first connection pays for Argon2.
// It keeps digests under a key of this process; one for each hash that was ever matched.
class VerifiedPasswords {
 public:
  VerifiedPasswords();
  void add(const std::string& hash, std::string_view password);
  bool contains(const std::string& hash, std::string_view password) const;

 private:
  using Digest = std::array<unsigned char, 32>;
  Digest digest_of(const std::string& hash, std::string_view password) const;

  Digest key_;
  std::set<Digest> digests_;
};

}  // namespace casbook::gateway
