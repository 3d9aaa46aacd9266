// Index runs with made-up entries.
#pragma once

#include <algorithm>
#include <random>

#include "history/index/run_writer.h"
#include "support/small_book.h"

namespace casbook::test_support {

// Each record has a key of its own, one of a few accounts, and the key 0, which spans many leaves.
inline std::vector<history::IndexEntry> make_index_entries(history::Range records) {
  std::mt19937_64 random(records.first);
  std::vector<history::IndexEntry> entries;
  for (uint64_t lsn = records.first; lsn <= records.last; ++lsn)
    for (const history::IndexKey key : {uint64_t{0}, 1 + random() % 50, 100 + (random() >> 24)})
      entries.push_back({key, lsn});
  std::ranges::sort(entries);
  return entries;
}

// A record's date is its LSN, and a chunk has 100 records.
inline Result<void> write_index_run(journal::Storage& disk, history::Range records,
                                    std::span<const history::IndexEntry> entries) {
  std::vector<history::Dates> chunks((records.count() + 99) / 100);
  for (uint64_t lsn = records.first; lsn <= records.last; ++lsn)
    chunks[(lsn - records.first) / 100].add(lsn, static_cast<int64_t>(lsn));
  history::RunWriter writer(disk, {.records = records});
  if (auto added = writer.add(entries); !added) return added;
  return writer.finish(chunks);
}

}  // namespace casbook::test_support
