// A handle: where an account lives in its book.
#pragma once

#include <cstdint>

namespace casbook {

// A resolved account, from Book::find_account or Session::open_account. Valid in every process that
// is attached to the book. After book_moved, look it up again: it may identify another account.
struct Account {
  uint32_t index = UINT32_MAX;
  uint32_t ledger = UINT32_MAX;
  bool operator==(const Account&) const = default;
};

}  // namespace casbook
