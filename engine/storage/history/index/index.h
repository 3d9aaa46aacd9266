// The index of a book's history, as a reader sees it: runs that each list a range of records by
// payment ID, by account and by date.
//
// The index only says which records to read, and answers come from the records themselves. Records
// that no usable run covers are scanned. So a missing, damaged or foreign run costs time, and
// changes no answer. One thread.
#pragma once

#include "history/index/run_file.h"
#include "history/timeline.h"

namespace casbook::past {

std::string index_path(const std::string& journal_directory);

// Returns a hash of these records. Errors: those of Timeline::read().
Result<uint64_t> fingerprint_records(Timeline& timeline, Range range);

struct IndexPart {
  Range records;
  const RunFile* run = nullptr;  // null if these records have to be scanned
};

// Returns records of `part` that include the first one of each key.
Selection select_first(std::span<const IndexKey> keys, const IndexPart& part);

class Index {
 public:
  // Opens the runs that belong to the history of `timeline`, which is open and outlives the index.
  explicit Index(Timeline& timeline);

  // Returns the usable runs in order. They do not overlap.
  const std::vector<RunFile>& runs() const { return runs_; }
  // Returns the names of runs that are damaged, foreign, or replaced by others.
  const std::vector<std::string>& useless_names() const { return useless_names_; }
  // Splits a range where runs begin and end.
  std::vector<IndexPart> split(Range range) const;
  // Splits all durable records that the timeline has.
  std::vector<IndexPart> list_parts() const;
  // Does the same, and splits the parts without a run where archive files begin and end.
  std::vector<IndexPart> list_pieces() const;

  // Passes on every record of `range` that has one of the keys, and possibly others, until `sink`
  // returns false. Errors: those of Timeline::read().
  Result<void> read(std::span<const IndexKey> keys, Range range, const Timeline::RecordSink& sink);
  // Passes on exactly the durable records that have any of many keys, on both sides of gaps.
  // Precondition: the keys are sorted. Errors: damaged, those of the disk.
  Result<void> read_any(std::span<const IndexKey> keys, const Timeline::RecordSink& sink);

 private:
  bool try_open_runs(const journal::Storage& storage);
  void admit(RunFile run);

  Timeline& timeline_;
  std::vector<RunFile> runs_;
  std::vector<std::string> useless_names_;
};

struct IndexReport {
  uint64_t files = 0;
  uint64_t records = 0;
  uint64_t bytes = 0;
};
// Reads and checks every run, without comparing it with the records. Errors: damaged.
Result<IndexReport> verify_index(const std::string& journal_directory);

}  // namespace casbook::past
