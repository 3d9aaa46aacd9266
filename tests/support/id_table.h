// The table of payment ids, looked at from below: which buckets an id may reach, and what stands in
// them.
#pragma once

#include <memory>
#include <vector>

#include "arena/arena.h"
#include "base/hash.h"
#include "book/ids/payment_ids.h"
#include "book/layout.h"
#include "commit/executor.h"
#include "commit/read.h"
#include "log/block_space.h"
#include "log/log_writer.h"
#include "support/small_book.h"

namespace casbook::test_support {

class IdTable {
 public:
  explicit IdTable(const SmallBook& book)
      : mapping_(must(arena::attach(book.directory.path(), "book", arena::Access::read_write))),
        store(*mapping_),
        tables(store) {}

  uint64_t bucket(const PaymentId& id, uint32_t k) const {
    const book::PaymentIds ids(store, tables);
    book::PaymentIds::Key key;
    ids.make_key(id, key);
    return (ids.bucket(key, k) - tables.payments(0)) / commit::units_of(tables.id_bucket().words);
  }
  uint64_t word(uint64_t bucket, book::BucketWord which) const {
    return commit::peek_word(store, tables.payments(bucket), which).value;
  }
  uint64_t over(uint64_t bucket) const { return word(bucket, book::kOver); }
  uint64_t gone(uint64_t bucket) const { return word(bucket, book::kGone); }
  // Leaves the mark of a dated ID that was lost before the book's conversion. It commits in the last
  // session slot, which must be free.
  void mark_as_lost(const PaymentId& id) const {
    const commit::Unit home = tables.payments(bucket(id, 0));
    log::LogWriter writer(store, store.sessions() - 1);
    const auto head = commit::read_cell<book::kEntries>(store, writer.executor(), home);
    commit::WriteSet set;
    set.describe(commit::Kind::move_horizon, base::wall_clock_ms());
    set.set(home, book::kGone, head.version, static_cast<uint64_t>(id.value.own_time_ms()),
            head.value[book::kGone]);
    if (writer.commit(set).outcome != commit::Outcome::committed)
      throw std::runtime_error("the mark was not committed");
  }
  // The words of that record in memory, its copy or the payment record itself.
  base::AtomicU64* record_words(uint64_t lsn) const {
    const uint64_t reference = store.slot(lsn).hi.load_relaxed();
    if (commit::is_payment(reference)) return &store.find_payment(reference)->body.head;
    uint64_t words_max = 0;
    return const_cast<base::AtomicU64*>(
        log::find_record_words(store, store.index(lsn).hi.load_relaxed(), words_max));
  }
  // The bucket in which `id` stands, by the low word of its entry. UINT64_MAX: in none.
  uint64_t find(const PaymentId& id) const {
    for (uint64_t b = 0; b < tables.payment_buckets(); ++b)
      for (uint32_t e = 0; e < tables.id_bucket().entries; ++e) {
        const uint32_t at = book::kEntries + e * book::kIdEntryWords;
        const bool is_used = tables.id_bucket().print_at(word(b, book::kSummary), e) != 0;
        const auto low = commit::peek_word(store, tables.payments(b), at + book::kIdLow);
        const auto high = commit::peek_word(store, tables.payments(b), at + book::kIdHigh);
        if (is_used && low.value == id.value.words()[0] && high.value == id.value.words()[1])
          return b;
      }
    return UINT64_MAX;
  }

 private:
  std::unique_ptr<arena::Mapping> mapping_;

 public:
  commit::Store store;
  book::Tables tables;
};

}  // namespace casbook::test_support
