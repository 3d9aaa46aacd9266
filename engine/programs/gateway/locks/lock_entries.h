// The entries that an owner has made into an exclusive lock. An entry with an ID is counted once,
// however often its requests arrive. The lease that has the key's count stores them:
//
//   the count in decimal [ | " " | the hash of an ID:8 ... ]
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <casbook/result.h>

namespace casbook::gateway {

constexpr size_t kNamedEntriesMax = 12;  // more hashes do not fit into one lease

// In all functions, the empty ID stands for an entry without an ID.
class LockEntries {
 public:
  explicit LockEntries(int64_t count) : count_(count) {}
  // An empty or malformed text stands for one entry without an ID.
  static LockEntries decode(std::string_view stored);
  std::string encode() const;

  int64_t count() const { return count_; }
  // Returns false for the empty ID.
  bool contains(std::string_view id) const;
  // Precondition: !contains(id). Errors: bad_argument if there is no room for the ID.
  Result<void> add(std::string_view id);
  // Returns false if there is no such entry. The empty ID removes the newest entry if all have IDs.
  bool try_remove(std::string_view id);

 private:
  int64_t count_;
  std::vector<uint64_t> hashes_;
};

}  // namespace casbook::gateway
