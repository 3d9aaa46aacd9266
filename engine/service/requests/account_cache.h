// Finds accounts by the words that requests use for them, and remembers the results.
//
// In one file of a book an account keeps its index for ever, so an entry never becomes stale. The
// cache does not remember that an account is missing. One thread uses it at a time.
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "api/core.h"

namespace casbook::service {

class AccountCache {
 public:
  // A core cannot keep more cache misses in flight than this.
  static constexpr size_t kWordsMax = 32;

  // `core` must outlive the cache.
  explicit AccountCache(const api::Core& core) : core_(core) {}

  // Starts to load what find() reads first.
  void prefetch(std::string_view word) const {
    base::prefetch(&entries_[hash_word(word) & (entries_.size() - 1)]);
  }
  // Returns nothing if the word is not a valid ID, or if no account has that ID.
  std::optional<Account> find(std::string_view word);
  // Sets accounts[i] to find(words[i]), and overlaps the cache misses of the look-ups.
  // Precondition: both have the same size, which is at most kWordsMax.
  void find_all(std::span<const std::string_view> words,
                std::span<std::optional<Account>> accounts);

 private:
  struct alignas(64) Entry {
    Account account{};
    uint8_t word_bytes = 0;  // 0 in a free entry
    char word[51] = {};

    bool holds(std::string_view wanted) const {
      return std::string_view(word, word_bytes) == wanted;
    }
  };
  static_assert(sizeof(Entry) == 64, "an entry is one cache line");

  size_t hash_word(std::string_view word) const;
  Entry& find_entry(std::string_view word, size_t hash);
  void make_room();
  std::optional<Account> find_in_book(std::string_view word, const AccountId& id);

  const api::Core& core_;
  // It is at most half full, and its size is a power of two.
  std::vector<Entry> entries_ = std::vector<Entry>(64);
  size_t used_count_ = 0;
};

}  // namespace casbook::service
