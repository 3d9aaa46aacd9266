// The form of a handle that remote_account() returns. It holds the account's name (slot_check.h).
//
//   index    binary 10 | the low 30 bits of the name
//   ledger   the high 8 bits of the name
//
// No book has an account with such an index, so a payment that contains one never commits. The
// handle has no ledger, so such a payment is not checked for balance.
#pragma once

#include "book/postings.h"

namespace casbook::book {

constexpr uint32_t kRemoteIndexBits = 30, kRemoteMark = 2;
constexpr uint32_t kRemoteIndexMask = (1u << kRemoteIndexBits) - 1;
static_assert(kAccountsMax <= kRemoteIndexMask);

constexpr Account make_remote_handle(uint64_t name) {
  return {.index = kRemoteMark << kRemoteIndexBits | static_cast<uint32_t>(name & kRemoteIndexMask),
          .ledger = static_cast<uint32_t>(name >> kRemoteIndexBits)};
}
constexpr bool is_remote(Account account) {
  return account.index >> kRemoteIndexBits == kRemoteMark && account.ledger <= UINT8_MAX;
}
constexpr uint64_t name_in_handle(Account remote) {
  return uint64_t{remote.ledger} << kRemoteIndexBits | (remote.index & kRemoteIndexMask);
}

inline bool has_remote_account(const Payment& payment) {
  return std::ranges::any_of(postings_of(payment),
                             [](const Posting& posting) { return is_remote(posting.account); });
}

}  // namespace casbook::book
