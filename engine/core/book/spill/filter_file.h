// The file in shared memory, beside the book, that tells payers what is on disk. It has a Bloom
// filter and a catalog of the runs. Only the daemon writes it, and it never clears a bit. A filter
// that has become too full is replaced by a new file, and the old one stays true for the positions
// that its catalog covers.
//
// The catalog has two copies. The daemon writes the one that is not current, so a reader never
// waits, and repeats a read only if the daemon has published another catalog meanwhile.
//
// One flipped bit never hides an entry. Each block of the filter has an even number of set bits, so
// a block that has lost one is recognised. A catalog that fails its checksum is read as empty.
#pragma once

#include <memory>
#include <vector>

#include "arena/os_file.h"
#include "base/atomic.h"
#include "base/hash.h"
#include "book/spill/run_format.h"

namespace casbook::book {

constexpr size_t kIdRunsMax = 256;

struct CatalogHead {
  uint64_t covered = 0;   // the filter and the summaries have everything up to this position
  uint64_t inserted = 0;  // entries in the filter, including those that have expired since
  uint64_t ids = 0;
  uint64_t bytes = 0;
  int64_t forgotten_ms = -1;  // the greatest of RunHeader::forgotten_ms
  uint64_t run_count = 0;
  NumberRanges numbers{};
};

struct RunCatalog {
  CatalogHead head{};
  std::vector<RunSummary> runs{};  // oldest first, without a gap up to `covered`
  uint64_t generation = 0;
};

// Whose file it is, and where its runs are.
struct FilterOwner {
  uint64_t journal_id = 0;
  uint64_t hash_seed = 0;
  std::string runs_directory{};
};

class FilterFile {
 public:
  // Errors: book_missing, foreign_file if it is another book's or an untrusted user's, io_error.
  static Result<std::shared_ptr<FilterFile>> open(const std::string& book_path,
                                                  const FilterOwner& owner, bool is_writer);
  // The file has a temporary name until take_name(). Errors: no_memory, no_permission, io_error.
  static Result<std::shared_ptr<FilterFile>> create(const std::string& book_path,
                                                    const FilterOwner& owner, uint64_t bits);
  ~FilterFile();
  FilterFile(const FilterFile&) = delete;
  FilterFile& operator=(const FilterFile&) = delete;

  // Does nothing if it has done so before.
  Result<void> take_name();
  // The temporary one until take_name().
  const std::string& path() const { return temporary_path_.empty() ? path_ : temporary_path_; }
  bool has_name() const;
  const std::string& runs_directory() const { return runs_directory_; }
  uint64_t bits() const { return block_count_ * kBlockWords * 64; }

  // These read one cache line. The catalog that covers an entry orders its bits before the read.
  bool may_have(uint64_t hash) const {
    const size_t missing = count_missing_bits(hash);
    return missing == 0 || (missing == 1 && has_odd_block(hash));
  }
  size_t count_missing_bits(uint64_t hash) const {
    const base::AtomicU64* const block = block_of(hash);
    uint64_t choice = choose_bits(hash);
    size_t missing = kBlockWords;
    for (size_t i = 0; i < kBlockWords; ++i, choice >>= 6)
      missing -= block[i].load_relaxed() >> (choice & 63) & 1;
    return missing;
  }
  // Returns true if the entry is there and would survive a flipped bit. It can return false while
  // insert() changes the block, and for a stored file that has no parity.
  bool has_intact(uint64_t hash) const {
    return count_missing_bits(hash) == 0 && !has_odd_block(hash);
  }
  void prefetch(uint64_t hash) const { base::prefetch(block_of(hash)); }
  CatalogHead read_head() const { return read(false).head; }
  RunCatalog read_catalog() const { return read(true); }
  uint64_t generation() const;

  // For one thread of the daemon at a time.
  void insert(uint64_t hash);
  void publish(const RunCatalog& catalog);

 private:
  struct Layout;
  static constexpr size_t kBlockWords = 8;

  FilterFile() = default;
  Result<void> map(const arena::OsFile& file, bool is_writer);
  RunCatalog read(bool with_runs) const;
  bool has_odd_block(uint64_t hash) const;
  base::AtomicU64* block_of(uint64_t hash) const {
    return blocks_ + kBlockWords * base::reduce(hash, block_count_);
  }
  static uint64_t choose_bits(uint64_t hash) {
    return (hash ^ hash >> 32) * 0xd6e8feb86659fd93 >> 16;
  }

  std::string path_;
  std::string temporary_path_;  // empty once the file has its name
  std::string runs_directory_;
  arena::FileIdentity identity_;
  Layout* layout_ = nullptr;
  uint64_t mapped_bytes_ = 0;
  base::AtomicU64* blocks_ = nullptr;
  uint64_t block_count_ = 0;
};

}  // namespace casbook::book
