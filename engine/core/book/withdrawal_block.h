// A block of the series in which corrected tables withdraw rows. files/README.md has the format.
#pragma once

#include <array>
#include <cstring>

#include "base/assert.h"
#include "base/hash.h"
#include "book/file_block.h"

namespace casbook::book {

// Names the table that has withdrawn a key. Version 0 means that the key is in force.
struct Withdrawal {
  uint64_t tag = 0;
  uint64_t version = 0;
};

struct WithdrawalBlock {
  Withdrawal by;
  std::array<uint64_t, 9> keys{};  // The last key is repeated to fill the block.
};
static_assert(sizeof(WithdrawalBlock) == kFileBlockBytes);

inline WithdrawalBlock decode_withdrawals(std::string_view bytes) {
  WithdrawalBlock block;
  CASBOOK_ASSERT(bytes.size() == sizeof block);
  std::memcpy(&block, bytes.data(), sizeof block);
  return block;
}

// Returns the key that a correction withdraws if it no longer has a row with this canonical ID.
inline uint64_t hash_row_id(std::string_view id) {
  return base::hash_bytes(id.data(), id.size(), 0);
}

}  // namespace casbook::book
