// The stored history of a book as a reader sees it at one moment. A Catalog provides it from the
// files, and ask_daemon() provides it from the daemon's catalog. Any thread may use a source.
#pragma once

#include "arena/layout.h"
#include "history/index/run_format.h"

namespace casbook::history {

struct DatedRecords {
  Range records;
  Dates dates;
};

struct Contents {
  uint64_t dropped_lsn = 0;
  int64_t begins_ms = 0;  // as in Retention
  // Each list is in order.
  std::vector<Range> stored{};  // includes records that cannot be read
  std::vector<DatedRecords> index_runs{};
  std::vector<DatedRecords> unindexed_files{};
  std::vector<Range> unreadable{};  // as far as the listing shows
};

// Asks for the records that the index lists under some keys.
struct IndexQuery {
  enum class Pick : uint64_t {
    first,  // the first `count_max` of one key, in order
    last,   // the last `count_max` of one key, also in ascending order
    all,    // all of the sorted keys, in no order
  };

  Pick pick;
  std::span<const IndexKey> keys;
  Range records;
  uint64_t count_max = 1;
};

class Source {
 public:
  virtual ~Source() = default;

  virtual const Contents& contents() const = 0;

  // Receives the layout of the records that follow.
  using LayoutSink = std::function<void(const arena::FixedHeader&)>;
  // Passes on some of the next wanted records, and none only if it lacks the first. After an error
  // or without progress, a newer source may do better. Precondition: a record is wanted.
  virtual Result<void> read(Selection& wanted, const LayoutSink& begin,
                            const WordSink& sink) const = 0;

  // These fail unless one sound run of the index covers the records. The caller then scans them.
  virtual Result<std::vector<uint64_t>> find(const IndexQuery& query) const = 0;
  virtual Result<std::vector<Dates>> read_chunks(Range records) const = 0;
};

}  // namespace casbook::history
