// Building a follower's arena from a leader's records, kept in a journal.
#pragma once

#include "maintenance/rebuild/build_arena.h"
#include "support/replica_arena.h"

namespace casbook::test_support {

inline Result<journal::Replayed> rebuild_follower(const journal::Storage& storage,
                                                  arena::CreateRequest wanted,
                                                  const std::string& directory, uint64_t to_lsn,
                                                  const commit::Store* replaced = nullptr) {
  wanted.directory = directory;
  return daemon::build_follower(
      storage, must(daemon::find_source(storage, kTestJournalId, wanted, to_lsn)),
      {.promised_term = 9, .cluster = 77, .node = 2, .replaced = replaced});
}

// Of an empty book like that.
inline arena::CreateRequest empty_request(const arena::Mapping& of) {
  return must(journal::request_of(must(journal::shape_of(of)), "/nowhere"));
}

}  // namespace casbook::test_support
