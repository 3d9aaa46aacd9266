// A lease's cell in private memory: its words as of one version, and the changes planned for it.
#pragma once

#include <bit>
#include <string>
#include <string_view>

#include "arena/host_holders.h"
#include "commit/read.h"
#include "commit/write_set.h"
#include "lease/layout.h"

namespace casbook::lease {

// Uninitialised until read(). The accessors return the values read, without the planned changes.
class Slot {
 public:
  // With an executor, it helps any commit that has locked the cell. Without one, it writes nothing.
  void read(const commit::Store& store, commit::Executor* executor, Unit unit);

  uint64_t operator[](uint32_t word) const { return words_[word]; }
  Unit unit() const { return unit_; }
  uint64_t version() const { return version_; }
  Lease lease() const { return {unit_ | (words_[kTraits] & kRankMask), {token_}}; }
  arena::HolderName holder() const { return {words_[kHolder], words_[kIncarnation]}; }
  bool has_holder() const { return words_[kHolder] != 0; }
  bool is_shared() const { return words_[kTraits] & kSharedBit; }
  bool is_free() const { return !has_holder() && !is_shared(); }
  bool is_revoking() const { return has_holder() && words_[kTraits] & kRevokingBit; }
  bool has_revoked(Position token) const {
    return words_[kReleaseOperation] == 0 && words_[kReleasedToken] == token.value;
  }
  int64_t deadline() const { return static_cast<int64_t>(words_[kDeadline]); }
  int64_t latest_deadline() const {
    return is_revoking() ? static_cast<int64_t>(words_[kGraceEnd]) : kNever;
  }
  Shares shares() const { return std::bit_cast<Shares>(is_shared() ? words_[kShares] : 0); }
  uint32_t count() const { return static_cast<uint32_t>(words_[kCount]); }
  uint32_t user_tag() const { return static_cast<uint32_t>(words_[kCount] >> 32); }
  uint32_t seat() const { return static_cast<uint32_t>(words_[kKey] >> 8); }
  std::string_view name() const {
    return {reinterpret_cast<const char*>(words_ + kText),
            std::min<size_t>(words_[kKey] & 0xff, kLeaseNameBytesMax)};
  }
  size_t value_bytes() const { return words_[kTraits] >> kValueBytesShift & 0xff; }
  std::string value() const;

  uint64_t planned(uint32_t word) const {
    return changed_ >> word & 1 ? next_[word] : words_[word];
  }
  // Plans a write, unless the word has that value.
  void put(uint32_t word, uint64_t value) {
    if (words_[word] != value || changed_ >> word & 1) rewrite(word, value);
  }
  // Plans a write even if the value is unchanged, so that the word gets a new version.
  void rewrite(uint32_t word, uint64_t value) { next_[word] = value, changed_ |= 1u << word; }
  // Sets the holder, which invalidates the current token.
  void put_holder(uint64_t holder) {
    rewrite(kHolder, holder);
    if (!is_revoking()) return;
    put(kReleaseOperation, 0);
    put(kReleasedToken, token_);
  }
  void put_deadline(int64_t deadline_ns, int64_t now_ns) {
    rewrite(kDeadline, static_cast<uint64_t>(deadline_ns));
    put(kTtl, static_cast<uint64_t>(time_until(deadline_ns, now_ns).count()));
  }
  void put_count(uint64_t count, uint64_t user_tag) { put(kCount, count | user_tag << 32); }
  void put_text(std::string_view name, std::string_view value);
  void put_shares(Shares shares);

  // Adds the planned writes, or a guard on the cell's version if there are none.
  void add_to(commit::WriteSet& set) const {
    if (changed_ == 0) set.guard(unit_, version_);
    for (uint32_t left = changed_; left != 0; left &= left - 1) {
      const auto word = static_cast<uint32_t>(std::countr_zero(left));
      set.set(unit_, word, version_, next_[word], words_[word]);
    }
  }

 private:
  void read_slow(const commit::Store& store, commit::Executor* executor);

  Unit unit_;
  uint64_t version_, token_;
  uint32_t changed_;  // a bit for each word of next_
  uint64_t words_[kCellWordsMax], next_[kCellWordsMax];
};

}  // namespace casbook::lease
