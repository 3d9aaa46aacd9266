#include "gateway/locks/lock_entries.h"

#include <algorithm>
#include <cstring>

#include "base/assert.h"
#include "base/error.h"
#include "base/hash.h"
#include "gateway/protocol/request_reader.h"

namespace casbook::gateway {

namespace {

uint64_t hash_entry_id(std::string_view id) { return base::hash_bytes(id.data(), id.size()); }

}  // namespace

LockEntries LockEntries::decode(std::string_view stored) {
  const std::string_view digits = stored.substr(0, stored.find(' '));
  const auto count = parse_integer<int64_t>(digits);
  if (!count) return LockEntries(1);
  LockEntries entries(*count);
  constexpr size_t kHashBytes = sizeof(uint64_t);
  for (size_t at = digits.size() + 1; at + kHashBytes <= stored.size(); at += kHashBytes)
    std::memcpy(&entries.hashes_.emplace_back(), stored.data() + at, kHashBytes);
  return entries;
}

std::string LockEntries::encode() const {
  if (hashes_.empty()) return count_ == 1 ? "" : std::to_string(count_);
  return std::to_string(count_).append(" ").append(reinterpret_cast<const char*>(hashes_.data()),
                                                   hashes_.size() * sizeof(uint64_t));
}

bool LockEntries::contains(std::string_view id) const {
  return !id.empty() && std::ranges::count(hashes_, hash_entry_id(id)) != 0;
}

Result<void> LockEntries::add(std::string_view id) {
  CASBOOK_ASSERT(!contains(id));
  if (!id.empty()) {
    if (hashes_.size() >= kNamedEntriesMax)
      return base::bad_argument("ENTRY: a lock can have at most " +
                                std::to_string(kNamedEntriesMax) + " entries with an ID at a time");
    hashes_.push_back(hash_entry_id(id));
  }
  ++count_;
  return {};
}

bool LockEntries::try_remove(std::string_view id) {
  if (!id.empty() && std::erase(hashes_, hash_entry_id(id)) == 0) return false;
  --count_;
  if (!hashes_.empty() && std::ssize(hashes_) > count_) hashes_.pop_back();
  return true;
}

}  // namespace casbook::gateway
