// Takes the entries of several ID runs in the order of their hashes. One thread.
#pragma once

#include <map>

#include "book/spill/run_reader.h"

namespace casbook::spill {

class MergedRuns {
 public:
  // Precondition: the runs have one hash seed, and outlive this.
  explicit MergedRuns(std::span<const book::RunReader> runs) : cursors_(runs.begin(), runs.end()) {
    if (!runs.empty()) hash_seed_ = runs.front().header().hash_seed;
  }

  // Errors of this and of take(): those of RunReader::read().
  Result<void> open() {
    for (book::RunCursor& cursor : cursors_)
      if (auto advanced = advance(cursor); !advanced) return advanced;
    return {};
  }

  bool is_done() const { return heads_.empty(); }
  uint64_t next_hash() const { return is_done() ? UINT64_MAX : heads_.begin()->first; }

  // Visits the entries with that hash. Precondition: it is at most next_hash().
  Result<void> take(uint64_t hash, const book::RunReader::Visit& visit) {
    while (!is_done() && next_hash() == hash) {
      book::RunCursor& cursor = *heads_.extract(heads_.begin()).mapped();
      visit(cursor.entry());
      if (auto advanced = advance(cursor); !advanced) return advanced;
    }
    return {};
  }

 private:
  Result<void> advance(book::RunCursor& cursor) {
    auto advanced = cursor.advance();
    if (advanced && !cursor.is_done()) heads_.emplace(cursor.entry().hash(hash_seed_), &cursor);
    return advanced;
  }

  std::vector<book::RunCursor> cursors_;
  std::multimap<uint64_t, book::RunCursor*> heads_;
  uint64_t hash_seed_ = 0;
};

}  // namespace casbook::spill
