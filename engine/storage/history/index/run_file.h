// Reads one index run. The file is input: every block is checked before its content is used, so a
// search returns either all matching entries or the error `damaged`.
#pragma once

#include "history/index/run_format.h"

namespace casbook::history {

class RunFile {
 public:
  // Errors: damaged, also for a run of another format; those of the disk.
  static Result<RunFile> open(const journal::Storage& storage, const std::string& name);

  const IndexRunHeader& header() const { return header_; }
  Range records() const { return header_.records; }
  uint64_t bytes() const { return file_->bytes(); }

  // Returns the first `count_max` LSNs of `range` that are listed under the key, in order.
  Result<std::vector<uint64_t>> find(IndexKey key, Range range, size_t count_max) const;
  // Returns the last `count_max` of them, also in ascending order.
  Result<std::vector<uint64_t>> find_last(IndexKey key, Range range, size_t count_max) const;
  // Returns the LSNs of `range` that are listed under any of the keys, in no order.
  // Precondition: the keys are sorted.
  Result<std::vector<uint64_t>> find_any(std::span<const IndexKey> keys, Range range) const;
  // Replaces `entries` with those of up to `count` leaves. Precondition: the first leaf exists.
  Result<void> read_leaves(uint64_t first, uint64_t count, std::vector<IndexEntry>& entries) const;
  // Returns the dates of all chunks of records, in order.
  Result<std::vector<Dates>> read_chunks() const;
  // Reads and checks the whole file.
  Result<void> verify() const;

 private:
  RunFile(std::unique_ptr<journal::File> file, std::string path)
      : file_(std::move(file)), path_(std::move(path)) {}

  Result<void> read_header();
  Result<std::vector<RunBlock>> read_blocks(uint64_t first, uint64_t count,
                                            bool uses_cache = false) const;
  Result<uint64_t> find_leaf(IndexEntry entry) const;
  bool decode_leaf(const RunBlock& leaf, std::vector<IndexEntry>& entries) const;
  Error damage(uint64_t block) const;

  std::unique_ptr<journal::File> file_;
  std::string path_;
  IndexRunHeader header_;
};

// Returns the names of the runs in an index's directory.
Result<std::vector<std::string>> list_run_names(const journal::Storage& storage);

}  // namespace casbook::history
