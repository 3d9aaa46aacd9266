#include "service/requests/account_cache.h"

#include <boost/container/static_vector.hpp>

#include "base/assert.h"
#include "base/hash.h"
#include "commit/table_parts.h"

namespace casbook::service {

namespace {

constexpr size_t kCacheEntriesMax = 1 << 17;  // 8 MiB

// Prefetches what book::Accounts::find() reads for an ID. It repeats the directory's hash function.
// If the two ever differ, look-ups become slower but stay correct.
class DirectoryHint {
 public:
  DirectoryHint(const api::Core& core, const ExternalId& id) : core_(core) {
    const uint64_t seed = core.store.mapping().geometry().hash_seed;
    hash_ = base::hash_bytes(id.words().data(), sizeof(id.words()),
                             seed + static_cast<uint64_t>(id.kind()));
  }

  void prefetch_bucket() const {
    for (uint32_t part = 0; part <= count_doublings(); ++part)
      prefetch_units(core_.tables.directory(bucket_in(part)),
                     core_.tables.directory(bucket_in(part) + 1));
  }

  // Reads the buckets, so it should be called some time after prefetch_bucket().
  void prefetch_account() const {
    for (uint32_t part = 0; part <= count_doublings(); ++part) prefetch_account_of(bucket_in(part));
  }

 private:
  uint32_t count_doublings() const {
    return core_.mapping->count_doublings(arena::GrowingTable::accounts);
  }

  uint64_t bucket_in(uint32_t part) const {
    const auto [first, count] =
        commit::find_part(core_.mapping->first_cells(arena::CellTable::directory).count, part);
    return first + base::reduce(hash_, count);
  }

  void prefetch_account_of(uint64_t bucket) const {
    const book::Tables& tables = core_.tables;
    for (uint32_t i = 0; i < book::kDirectoryEntries; ++i) {
      if (commit::peek_word(core_.store, tables.directory(bucket), 2 * i).value != hash_) continue;
      const uint64_t index =
          commit::peek_word(core_.store, tables.directory(bucket), 2 * i + 1).value - 1;
      if (index >= tables.account_count()) return;
      prefetch_units(tables.profile(index), tables.profile(index + 1));
      prefetch_units(tables.account(index), tables.account(index + 1));
      return;
    }
  }

  void prefetch_units(commit::Unit first, commit::Unit end) const {
    for (commit::Unit unit = first; unit < end; ++unit) base::prefetch(&core_.store.cell(unit));
  }

  const api::Core& core_;
  uint64_t hash_ = 0;
};

}  // namespace

std::optional<Account> AccountCache::find(std::string_view word) {
  if (const Entry& entry = find_entry(word, hash_word(word)); entry.word_bytes != 0)
    return entry.account;
  const auto id = AccountId::parse(word);
  return id ? find_in_book(word, *id) : std::nullopt;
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
  std::array<size_t, kWordsMax> hashes;
  for (size_t i = 0; i < words.size(); ++i) hashes[i] = hash_word(words[i]);
  for (const size_t hash : std::span(hashes).first(words.size()))
    base::prefetch(&entries_[hash & (entries_.size() - 1)]);
  boost::container::static_vector<Miss, kWordsMax> misses;
  for (size_t i = 0; i < words.size(); ++i) {
    if (const Entry& entry = find_entry(words[i], hashes[i]); entry.word_bytes != 0) {
      accounts[i] = entry.account;
      continue;
    }
    accounts[i].reset();
    const auto id = AccountId::parse(words[i]);
    if (!id) continue;
    misses.push_back({i, *id, DirectoryHint(core_, id->value)});
    misses.back().hint.prefetch_bucket();
  }
  for (const Miss& miss : misses) miss.hint.prefetch_account();
  for (const Miss& miss : misses) accounts[miss.index] = find_in_book(words[miss.index], miss.id);
}

// The seed keeps a client from choosing IDs that collide.
size_t AccountCache::hash_word(std::string_view word) const {
  return base::hash_bytes(word.data(), word.size(), core_.store.mapping().geometry().hash_seed);
}

// Returns the word's entry, or the free one that it would get.
AccountCache::Entry& AccountCache::find_entry(std::string_view word, size_t hash) {
  for (;; ++hash) {
    Entry& entry = entries_[hash & (entries_.size() - 1)];
    if (entry.word_bytes == 0 || entry.holds(word)) return entry;
  }
}

// Doubles the table, or empties it if it has its largest size.
void AccountCache::make_room() {
  if (entries_.size() == kCacheEntriesMax) {
    std::ranges::fill(entries_, Entry{});
    used_count_ = 0;
    return;
  }
  for (const Entry& entry : std::exchange(entries_, std::vector<Entry>(2 * entries_.size())))
    if (const std::string_view word(entry.word, entry.word_bytes); !word.empty())
      find_entry(word, hash_word(word)) = entry;
}

std::optional<Account> AccountCache::find_in_book(std::string_view word, const AccountId& id) {
  const auto found = core_.accounts.find(id);
  if (!found) return std::nullopt;
  if (word.size() > sizeof(Entry::word)) return *found;
  if (used_count_ == entries_.size() / 2) make_room();
  Entry& entry = find_entry(word, hash_word(word));
  used_count_ += entry.word_bytes == 0;
  entry.account = *found;
  entry.word_bytes = static_cast<uint8_t>(word.copy(entry.word, sizeof entry.word));
  return *found;
}

}  // namespace casbook::service
