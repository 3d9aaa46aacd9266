// The index of a book's history, as a reader sees it: runs that each list a range of records by
// payment ID, by account and by date.
//
// The index only says which records to read, and answers come from the records themselves. Records
// that no usable run covers are scanned. So a missing, damaged or foreign run costs time, and
// changes no answer. One thread.
#pragma once

#include "base/assert.h"
#include "history/index/index_files.h"
#include "history/timeline.h"

namespace casbook::history {

struct IndexPart {
  Range records;
  bool is_indexed = false;       // If it is not, these records have to be scanned.
  std::optional<Dates> dates{};  // if they are known without reading
};

struct BatchLimits {
  bool is_backward = false;
  size_t listed_max = 1;              // for each key, in a part that is indexed
  uint64_t scanned_max = UINT64_MAX;  // in any other part
};

class Index {
 public:
  // Precondition: `timeline` is open, and outlives the index.
  explicit Index(Timeline& timeline) : timeline_(timeline) { CASBOOK_ASSERT(timeline.is_open()); }

  // Splits a range where runs begin and end.
  std::vector<IndexPart> split(Range range) const;
  // Splits all durable records that the timeline has.
  std::vector<IndexPart> list_parts() const;
  // Does the same, and splits the parts without a run where archive files begin and end.
  std::vector<IndexPart> list_pieces() const;

  // Selects records at the near end of `part`, and removes from `part` the range that they cover.
  // They include all records of that range that have one of the keys. If the index fails, the part
  // is no longer indexed. Precondition: the part is not empty, and no limit is 0.
  Selection take_batch(std::span<const IndexKey> keys, IndexPart& part,
                       const BatchLimits& limits) const;
  // Returns records of `part` that include the first one of each key.
  Selection select_first(std::span<const IndexKey> keys, const IndexPart& part) const;
  // Passes on every record of `range` that has one of the keys, and possibly others, until `sink`
  // returns false. Errors: those of Timeline::read().
  Result<void> read(std::span<const IndexKey> keys, Range range, const Timeline::RecordSink& sink);
  // Passes on exactly the durable records that have any of many keys, on both sides of gaps.
  // Precondition: the keys are sorted. Errors: damaged, those of the disk.
  Result<void> read_any(std::span<const IndexKey> keys, const Timeline::RecordSink& sink);

 private:
  Timeline& timeline_;
};

}  // namespace casbook::history
