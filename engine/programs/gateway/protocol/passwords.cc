#include "gateway/protocol/passwords.h"

#include <sodium.h>

namespace casbook::gateway {

Result<std::string> hash_password(std::string_view password) {
  constexpr size_t kPasses = 2, kMemoryBytes = 19 << 20;
  char hash[crypto_pwhash_STRBYTES];
  if (crypto_pwhash_str_alg(hash, password.data(), password.size(), kPasses, kMemoryBytes,
                            crypto_pwhash_ALG_ARGON2ID13) != 0)
    return Code::no_memory;
  return std::string(hash);
}

bool matches_hash(const std::string& hash, std::string_view password) {
  if (!hash.empty())
    return crypto_pwhash_str_verify(hash.c_str(), password.data(), password.size()) == 0;
  (void)hash_password(password);
  return false;
}

VerifiedPasswords::VerifiedPasswords() { randombytes_buf(key_.data(), key_.size()); }

void VerifiedPasswords::add(const std::string& hash, std::string_view password) {
  digests_.insert(digest_of(hash, password));
}

bool VerifiedPasswords::contains(const std::string& hash, std::string_view password) const {
  return digests_.contains(digest_of(hash, password));
}

VerifiedPasswords::Digest VerifiedPasswords::digest_of(const std::string& hash,
                                                       std::string_view password) const {
  std::string both = hash + ' ';  // unambiguous, because a hash contains no space
  both += password;
  Digest digest;
  crypto_generichash(digest.data(), digest.size(), reinterpret_cast<unsigned char*>(both.data()),
                     both.size(), key_.data(), key_.size());
  return digest;
}

}  // namespace casbook::gateway
