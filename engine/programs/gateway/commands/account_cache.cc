#include "gateway/commands/account_cache.h"

#include <bit>

#include <boost/container/static_vector.hpp>

#include "base/assert.h"
#include "base/hash.h"

namespace casbook::gateway {

namespace {

constexpr uint64_t kCacheEntriesMax = 1 << 16;  // 4 MiB
constexpr uint64_t kCacheEntriesPerAccount = 8;

// Prefetches what book::Accounts::find() reads for an ID. It repeats the directory's hash function.
// If the two ever differ, look-ups become slower but stay correct.
class DirectoryHint {
 public:
  DirectoryHint(const api::Core& core, const ExternalId& id) : core_(core) {
    const uint64_t seed = core.store.mapping().geometry().hash_seed;
    hash_ = base::hash_bytes(id.words().data(), sizeof(id.words()),
                             seed + static_cast<uint64_t>(id.kind()));
    bucket_ = base::reduce(hash_, core.tables.directory_buckets());
  }

  void prefetch_bucket() const {
    prefetch_units(core_.tables.directory(bucket_), core_.tables.directory(bucket_ + 1));
  }

  // Reads the bucket, so it should be called some time after prefetch_bucket().
  void prefetch_account() const {
    const book::Tables& tables = core_.tables;
    for (uint32_t i = 0; i < book::kDirectoryEntries; ++i) {
      if (commit::peek_word(core_.store, tables.directory(bucket_), 2 * i).value != hash_) continue;
      const uint64_t index =
          commit::peek_word(core_.store, tables.directory(bucket_), 2 * i + 1).value - 1;
      if (index >= tables.account_count()) return;
      prefetch_units(tables.profile(index), tables.profile(index + 1));
      prefetch_units(tables.account(index), tables.account(index + 1));
      return;
    }
  }

 private:
  void prefetch_units(commit::Unit first, commit::Unit end) const {
    for (commit::Unit unit = first; unit < end; ++unit) base::prefetch(&core_.store.cell(unit));
  }

  const api::Core& core_;
  uint64_t hash_ = 0;
  uint64_t bucket_ = 0;
};

}  // namespace

AccountCache::AccountCache(const api::Core& core)
    : core_(core),
      entries_(std::min(std::bit_ceil(kCacheEntriesPerAccount * core.tables.account_count()),
                        kCacheEntriesMax)) {}

std::optional<Account> AccountCache::find(std::string_view word) {
  Entry& entry = entry_of(word);
  if (entry.holds(word)) return entry.account;
  const auto id = AccountId::parse(word);
  return id ? find_in_book(word, *id, entry) : std::nullopt;
}

// Each loop reads what the loop before it has prefetched.
void AccountCache::find_all(std::span<const std::string_view> words,
                            std::span<std::optional<Account>> accounts) {
  CASBOOK_ASSERT(words.size() <= kWordsMax && accounts.size() == words.size());
  struct Miss {
    size_t index;
    AccountId id;
    DirectoryHint hint;
  };
  std::array<Entry*, kWordsMax> entries;
  for (size_t i = 0; i < words.size(); ++i) {
    entries[i] = &entry_of(words[i]);
    base::prefetch(entries[i]);
  }
  boost::container::static_vector<Miss, kWordsMax> misses;
  for (size_t i = 0; i < words.size(); ++i) {
    if (entries[i]->holds(words[i])) {
      accounts[i] = entries[i]->account;
      continue;
    }
    accounts[i].reset();
    const auto id = AccountId::parse(words[i]);
    if (!id) continue;
    misses.push_back({i, *id, DirectoryHint(core_, id->value)});
    misses.back().hint.prefetch_bucket();
  }
  for (const Miss& miss : misses) miss.hint.prefetch_account();
  for (const Miss& miss : misses)
    accounts[miss.index] = find_in_book(words[miss.index], miss.id, *entries[miss.index]);
}

AccountCache::Entry& AccountCache::entry_of(std::string_view word) {
  return entries_[std::hash<std::string_view>{}(word) & (entries_.size() - 1)];
}

std::optional<Account> AccountCache::find_in_book(std::string_view word, const AccountId& id,
                                                  Entry& entry) {
  const auto found = core_.accounts.find(id);
  if (!found) return std::nullopt;
  if (word.size() <= sizeof entry.word) {
    entry.account = *found;
    entry.word_bytes = static_cast<uint8_t>(word.copy(entry.word, sizeof entry.word));
  }
  return *found;
}

}  // namespace casbook::gateway
