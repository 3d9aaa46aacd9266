// Reads one ID run, from its file or through the daemon. Every page is verified. One thread.
#pragma once

#include <functional>
#include <vector>

#include "arena/os_file.h"
#include "book/spill/run_format.h"

namespace casbook::book {

struct HashRange {
  uint64_t first = 0;
  uint64_t last = UINT64_MAX;

  bool has(uint64_t hash) const { return first <= hash && hash <= last; }
};

class RunReader {
 public:
  // Errors: book_missing, damaged, format_newer, no_permission, io_error.
  static Result<RunReader> open(const std::string& directory, SpillRange range);
  // For a process that cannot read the directory. Each request waits for at most a second.
  // Errors also: not_served, backpressure, foreign_file.
  static Result<RunReader> open_through_daemon(const std::string& book_path, SpillRange range);
  // Makes each later request use a connection of its own, because the daemon accepts only a few and
  // ends idle ones. Requests then fail once the run is merged. Precondition: it uses the daemon.
  void disconnect();

  // Its range is that of the file's name.
  const RunHeader& header() const { return header_; }
  SpillRange range() const { return header_.summary.range; }

  // Fills `pages` from page `first` on. Page 0 is the header, as it is in the file.
  // Errors: damaged, io_error.
  Result<void> read(uint64_t first, std::span<RunPage> pages) const;
  // These skip the entries that are outside the range.
  using Visit = std::function<void(const SpillEntry&)>;
  Result<void> find(uint64_t hash, const Visit& visit) const { return find({hash, hash}, visit); }
  Result<void> find(HashRange hashes, const Visit& visit) const;
  // Errors also: wait_cancelled.
  Result<void> scan(const Visit& visit, const std::function<bool()>& must_stop = {}) const;

 private:
  RunReader(arena::OsFile file, std::string path, std::string book_path = {})
      : file_(std::move(file)), path_(std::move(path)), book_path_(std::move(book_path)) {}

  Result<void> read_header(SpillRange range);
  Result<void> fetch(uint64_t first, std::span<RunPage> pages) const;
  Error damage(const std::string& what) const;

  arena::OsFile file_;
  std::string path_;
  std::string book_path_;  // It is empty unless the pages come from the daemon.
  RunHeader header_;
};

// Takes the entries of a run in order. Precondition: the reader outlives it.
class RunCursor {
 public:
  explicit RunCursor(const RunReader& run) : run_(&run) {}

  // Goes to the first or the next entry. Errors: those of RunReader::read().
  Result<void> advance();
  bool is_done() const { return page_ == pages_.size(); }
  // Valid until the next advance().
  SpillEntry entry() const { return SpillEntry(pages_[page_].body + at_); }

 private:
  Result<void> read_more();

  const RunReader* run_;
  std::vector<RunPage> pages_;
  uint64_t next_page_ = 1;
  size_t page_ = 0;
  size_t at_ = 0;
};

}  // namespace casbook::book
