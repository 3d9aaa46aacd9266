// The handle by which calls refer to an account.
#pragma once

#include <cstdint>

namespace casbook {

// A resolved account, from Book::find_account or Session::open_account. Valid in every process that
// is attached to the book. If the book loses the account, as a restore can, calls with its handle
// fail with account_missing, even after another account has taken its index.
struct Account {
  uint32_t index = UINT32_MAX;
  uint32_t ledger = UINT32_MAX;
  // A hash of the account's ID and ledger. With 0, the handle names whichever account has the
  // index.
  uint32_t stamp = 0;

  // Returns whether both handles refer to the same account. A stamp of 0 matches any stamp.
  constexpr bool operator==(const Account& other) const {
    return index == other.index && ledger == other.ledger &&
           (stamp == other.stamp || stamp == 0 || other.stamp == 0);
  }
};

}  // namespace casbook
