// What the words of the book's cells mean. Part of the arena format.
#pragma once

#include "commit/store.h"

namespace casbook::book {

using commit::Unit;

// The book cell (15 words).
enum BookWord : uint32_t {
  kAccountsOpened = 0,
  kLedgersOpened = 1,
  kAge = 3,  // this one and the next two: see age.h
  kDate = 4,
  kDateBefore = 5,
  kAgeWordsEnd = 6,  // Word 2 and those from here on belong to migration/formats/former_cells.h.
};

// A ledger (7 words).
enum LedgerWord : uint32_t {
  kLedgerInfo = 0,  // 1 | scale << 8 | name bytes << 16; 0 = not opened
  kLedgerName = 1,  // 2 words
};

// A directory bucket (15 words): 7 entries {hash of the id, account index + 1}. Entries are never
// removed, so a full bucket stays full and a look-up goes on exactly past full ones.
constexpr uint32_t kDirectoryEntries = 7;
constexpr uint32_t kDirectoryChainMax = 32;

// An account's hot cell (3 words: one cache line). An ordinary payment touches nothing else of it.
enum AccountWord : uint32_t { kAvailable = 0, kHeld = 1, kTraits = 2 };

// Traits: ledger in the low 16 bits, flags above; 0 = never opened. A limit of zero, the common
// one, stands in the flags, so that the profile is not read for it.
enum Trait : uint64_t {
  kLedgerMask = 0xffff,
  kOpened = 1 << 16,
  kClosed = 1 << 17,
  kHasMin = 1 << 18,
  kMinIsZero = 1 << 19,
  kHasMax = 1 << 20,
  kDebitsFrozen = 1 << 21,  // these two are Frozen, times the first
  kCreditsFrozen = 1 << 22,
  kNamed = 1 << 23,    // in a cluster: its name stands from kNameShift on, see slot_check.h
  kTransit = 1 << 24,  // it stands for the accounts of the other groups: transit.h
};
constexpr uint32_t kNameShift = 25;
constexpr uint64_t kClusterTraits = ~(uint64_t{kNamed} - 1);

// An account's profile (15 words): what a payment seldom needs.
enum ProfileWord : uint32_t {
  kIdInfo = 0,   // 1 | id kind << 8 | id bytes << 16 | code << 32
  kIdWords = 1,  // 5 words
  kMinAvailable = 6,
  kMaxAvailable = 7,
  kUserData = 8,  // 2 words
  kOpenedMs = 10,
  kHolds = 11,  // its newest open hold << 32 | its oldest: hold_table.h
  kIdRest = 12,  // 3 words: the bytes of the id after the first 40
  kProfileWords = 15,
};
constexpr uint32_t kAccountIdWords = 8;
constexpr uint32_t account_id_word(uint32_t i) { return i < 5 ? kIdWords + i : kIdRest + i - 5; }

// A bucket of payment ids: see commit/id_bucket.h and payment_ids.h.
enum BucketWord : uint32_t {
  kOver = 0,  // ms: newest id that ever went past this bucket while it was full; 0 = none
  kGone =
      1,  // ms: newest date of an id evicted from here, or that went past before OVER was cleared
  kSummary = 2,  // the prints
  kEntries = 3,  // entries of 4 words
};
constexpr uint64_t kUndated = uint64_t{1} << 63;  // of an answer: see payment_ids.cc
constexpr int64_t answer_time(uint64_t answer) {
  return static_cast<int64_t>((answer & ~kUndated) >> 20);
}
enum IdEntryWord : uint32_t { kIdLow = 0, kIdHigh = 1, kIdAnswer = 2, kIdContent = 3, kIdEntryWords = 4 };

static_assert(kAvailable == commit::kPaidAvailable && kGone == commit::kPaidGone &&
              kSummary == commit::kPaidPrints && kEntries == commit::kPaidEntry &&
              kIdEntryWords == commit::kPaidEntryWords);

// It must not outlive the store's Mapping, from which it reads the present sizes.
class Tables {
 public:
  explicit Tables(const commit::Store& store);

  Unit book() const { return book_; }
  Unit ledger(uint64_t index) const { return ledgers_ + index * 2; }
  Unit directory(uint64_t bucket) const { return directory_ + bucket * 4; }
  Unit account(uint64_t index) const { return accounts_ + index; }
  Unit profile(uint64_t index) const { return profiles_ + index * 4; }
  Unit payments(uint64_t bucket) const { return payments_ + bucket * bucket_units_; }
  Unit hold(uint64_t index) const { return holds_ + index * 4; }

  // These four can rise between two calls.
  uint64_t hold_cells() const { return mapping_->cells(arena::CellTable::holds).count; }
  uint64_t ledger_count() const { return mapping_->cells(arena::CellTable::ledgers).count; }
  uint64_t directory_buckets() const { return mapping_->cells(arena::CellTable::directory).count; }
  uint64_t account_count() const { return mapping_->cells(arena::CellTable::accounts).count; }
  uint64_t reserved_accounts() const {
    return arena::extent_of(mapping_->header(), arena::CellTable::accounts).count;
  }
  uint64_t reserved_hold_cells() const {
    return arena::extent_of(mapping_->header(), arena::CellTable::holds).count;
  }
  uint64_t payment_buckets() const { return payment_buckets_; }
  const commit::IdBucket& id_bucket() const { return id_bucket_; }
  // The account whose hot cell is `unit`, or UINT64_MAX.
  uint64_t account_of(Unit unit) const {
    return unit - accounts_ < account_count() ? unit - accounts_ : UINT64_MAX;
  }
  // Precondition: a record or the directory has named the account.
  bool is_transit(uint32_t index) const;

 private:
  const arena::Mapping* mapping_;
  Unit book_, ledgers_, directory_, accounts_, profiles_, payments_, holds_;
  uint64_t payment_buckets_, bucket_units_;
  commit::IdBucket id_bucket_;
};

}  // namespace casbook::book
