#include "book/spill/filter_file.h"

#include <bit>
#include <climits>
#include <cstring>

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/statvfs.h>

#include "arena/available_memory.h"
#include "arena/beside_book.h"
#include "arena/file_room.h"
#include "arena/huge_pages.h"
#include "base/assert.h"
#include "base/error.h"

namespace casbook::book {

namespace {

constexpr uint64_t kFilterMagic = 0x31746c6966646963;  // "cidfilt1", little-endian
constexpr size_t kCatalogHeadWords = sizeof(CatalogHead) / sizeof(uint64_t);
constexpr size_t kSummaryWords = sizeof(RunSummary) / sizeof(uint64_t);

// These apply only to the generation that they name, because a stored file may lack them.
struct CatalogSums {
  uint64_t generation = 0;
  uint64_t head = 0;
  uint64_t runs = 0;

  static CatalogSums of(const RunCatalog& catalog, uint64_t generation) {
    return {generation, base::hash_bytes(&catalog.head, sizeof catalog.head),
            base::hash_bytes(catalog.runs.data(), std::span(catalog.runs).size_bytes())};
  }
};
static_assert(std::has_unique_object_representations_v<CatalogHead>);

template <class Value>
void load_value(const base::AtomicU64* from, Value& value) {
  uint64_t words[sizeof value / sizeof(uint64_t)];
  for (uint64_t& word : words) word = (from++)->load_relaxed();
  std::memcpy(static_cast<void*>(&value), words, sizeof value);
}

template <class Value>
void store_value(base::AtomicU64* to, const Value& value) {
  uint64_t words[sizeof value / sizeof(uint64_t)];
  std::memcpy(words, &value, sizeof value);
  for (const uint64_t word : words) (to++)->store_relaxed(word);
}

}  // namespace

// The blocks of the filter follow it.
struct alignas(4096) FilterFile::Layout {
  uint64_t magic;
  uint64_t journal_id;
  uint64_t hash_seed;
  uint64_t block_count;
  char runs_directory[PATH_MAX];
  base::AtomicU64 generation;  // its lowest bit says which copy is current
  base::AtomicU64 copies[2][kCatalogHeadWords + kIdRunsMax * kSummaryWords];
  base::AtomicU64 sums[2][sizeof(CatalogSums) / sizeof(uint64_t)];
};

FilterFile::~FilterFile() {
  if (layout_) munmap(layout_, mapped_bytes_);
  if (!temporary_path_.empty()) unlink(temporary_path_.c_str());
}

Result<void> FilterFile::map(const arena::OsFile& file, bool is_writer) {
  static_assert(sizeof(Layout) == 49'152);
  struct stat status;
  if (fstat(file.fd(), &status) != 0) return arena::os_error(errno, "stat", path_);
  const auto bytes = static_cast<uint64_t>(status.st_size);
  if (!S_ISREG(status.st_mode) || bytes <= sizeof(Layout))
    return base::error_of(Code::foreign_file, path_);
  const int rights = is_writer ? PROT_READ | PROT_WRITE : PROT_READ;
  std::byte* const aligned = arena::reserve_aligned_addresses(file, bytes);
  void* const address =
      mmap(aligned, bytes, rights, aligned ? MAP_SHARED | MAP_FIXED : MAP_SHARED, file.fd(), 0);
  if (address == MAP_FAILED) {
    Error failure = arena::os_error(errno, "map", path_);
    if (aligned) munmap(aligned, bytes);
    return failure;
  }
  identity_ = arena::identity_of(status);
  layout_ = static_cast<Layout*>(address);
  mapped_bytes_ = bytes;
  blocks_ = reinterpret_cast<base::AtomicU64*>(layout_ + 1);
  block_count_ = (bytes - sizeof(Layout)) / (kBlockWords * sizeof(uint64_t));
  return {};
}

Result<std::shared_ptr<FilterFile>> FilterFile::open(const std::string& book_path,
                                                     const FilterOwner& owner, bool is_writer) {
  std::shared_ptr<FilterFile> filter(new FilterFile);
  const std::string& path = filter->path_ = arena::id_filter_path(book_path);
  const int flags = (is_writer ? O_RDWR : O_RDONLY) | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK;
  const arena::OsFile file(arena::open_descriptor(path.c_str(), flags));
  if (!file.is_open() && errno == ENOENT) return base::error_of(Code::book_missing, path);
  struct stat status;
  if (!file.is_open() || fstat(file.fd(), &status) != 0)
    return arena::os_error(errno, "open", path);
  if (status.st_uid != geteuid() && !arena::may_write_book(status.st_uid, status.st_gid, book_path))
    return base::error_of(Code::foreign_file, path + " belongs to another user");
  if (auto mapped = filter->map(file, is_writer); !mapped) return mapped.error();
  const Layout& layout = *filter->layout_;
  if (layout.magic != kFilterMagic || layout.journal_id != owner.journal_id ||
      layout.hash_seed != owner.hash_seed || layout.block_count != filter->block_count_ ||
      layout.block_count == 0)
    return base::error_of(Code::foreign_file, path + " belongs to another book");
  filter->runs_directory_.assign(layout.runs_directory, strnlen(layout.runs_directory, PATH_MAX));
  return filter;
}

Result<std::shared_ptr<FilterFile>> FilterFile::create(const std::string& book_path,
                                                       const FilterOwner& owner, uint64_t bits) {
  CASBOOK_ASSERT(bits >= 64 * kBlockWords && owner.runs_directory.size() < PATH_MAX);
  std::shared_ptr<FilterFile> filter(new FilterFile);
  filter->path_ = arena::id_filter_path(book_path);
  const std::string& path = filter->temporary_path_ = arena::new_id_filter_path(book_path);
  unlink(path.c_str());
  const arena::OsFile file(
      arena::open_descriptor(path.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  struct statvfs system;
  if (!file.is_open() || fstatvfs(file.fd(), &system) != 0)
    return arena::os_error(errno, "create", path);
  // In a hugetlbfs, files consist of whole huge pages.
  const uint64_t unit = std::max<uint64_t>(system.f_bsize, alignof(Layout));
  const uint64_t bytes = (sizeof(Layout) + bits / 8 + unit - 1) / unit * unit;
  if (bytes > arena::available_memory_bytes().value_or(bytes))
    return base::error_of(Code::no_memory, path + " needs " + std::to_string(bytes >> 20) + " MiB");
  arena::allocate_huge_pages(file, bytes);
  if (const int failure = arena::allocate_range(file.fd(), 0, bytes); failure != 0)
    return arena::os_error(failure, "allocate", path);
  if (auto mapped = filter->map(file, true); !mapped) return mapped.error();
  Layout& layout = *filter->layout_;
  layout.magic = kFilterMagic;
  layout.journal_id = owner.journal_id;
  layout.hash_seed = owner.hash_seed;
  layout.block_count = filter->block_count_;
  owner.runs_directory.copy(layout.runs_directory, PATH_MAX);
  filter->runs_directory_ = owner.runs_directory;
  return filter;
}

Result<void> FilterFile::take_name() {
  if (temporary_path_.empty()) return {};
  if (rename(temporary_path_.c_str(), path_.c_str()) != 0)
    return arena::os_error(errno, "rename", temporary_path_);
  temporary_path_.clear();
  return {};
}

bool FilterFile::has_name() const {
  struct stat named;
  return lstat(path_.c_str(), &named) == 0 && arena::identity_of(named) == identity_;
}

uint64_t FilterFile::generation() const {
  return layout_->generation.load_acquire();  // [catalog] With it come its copy and its bits.
}

RunCatalog FilterFile::read(bool with_runs) const {
  RunCatalog catalog;
  // Progress: another round means that the daemon has published a catalog.
  for (;;) {
    catalog.generation = generation();
    const base::AtomicU64* const copy = layout_->copies[catalog.generation & 1];
    load_value(copy, catalog.head);
    catalog.runs.resize(with_runs ? std::min<uint64_t>(catalog.head.run_count, kIdRunsMax) : 0);
    for (size_t i = 0; i < catalog.runs.size(); ++i)
      load_value(copy + kCatalogHeadWords + i * kSummaryWords, catalog.runs[i]);
    CatalogSums stored;
    load_value(layout_->sums[catalog.generation & 1], stored);
    base::acquire_fence();  // [catalog] A word of a later catalog brings a later generation.
    if (layout_->generation.load_relaxed() != catalog.generation) continue;
    const CatalogSums sums = CatalogSums::of(catalog, catalog.generation);
    const bool is_sound = sums.head == stored.head && (!with_runs || sums.runs == stored.runs);
    if (!is_sound && stored.generation == sums.generation) catalog = {};
    return catalog;
  }
}

bool FilterFile::has_odd_block(uint64_t hash) const {
  if (base::mutated(base::Mutant::filter_unverified)) return false;
  uint64_t folded = 0;
  for (const base::AtomicU64& word : std::span(block_of(hash), kBlockWords))
    folded ^= word.load_relaxed();
  return std::popcount(folded) % 2 != 0;
}

// It sets an even number of bits, so that a damaged block stays recognisable.
void FilterFile::insert(uint64_t hash) {
  base::AtomicU64* const block = block_of(hash);
  uint64_t choice = choose_bits(hash);
  bool is_odd = false;
  for (size_t i = 0; i < kBlockWords; ++i, choice >>= 6) {
    const uint64_t word = block[i].load_relaxed();
    const uint64_t bit = uint64_t{1} << (choice & 63);
    is_odd ^= (word & bit) == 0;
    block[i].store_relaxed(word | bit);
  }
  for (size_t i = 0; i < kBlockWords && is_odd; ++i) {
    const uint64_t word = block[i].load_relaxed();
    block[i].store_relaxed(word | (word + 1));  // sets the lowest bit that is clear
    is_odd = word == UINT64_MAX;
  }
}

void FilterFile::publish(const RunCatalog& catalog) {
  CASBOOK_ASSERT(catalog.runs.size() == catalog.head.run_count);
  CASBOOK_ASSERT(catalog.runs.size() <= kIdRunsMax);
  const uint64_t next = generation() + 1;
  base::release_fence();  // [catalog] The last generation goes before the words that follow.
  base::AtomicU64* const copy = layout_->copies[next & 1];
  store_value(copy, catalog.head);
  for (size_t i = 0; i < catalog.runs.size(); ++i)
    store_value(copy + kCatalogHeadWords + i * kSummaryWords, catalog.runs[i]);
  store_value(layout_->sums[next & 1], CatalogSums::of(catalog, next));
  layout_->generation.store_release(next);  // [catalog]
}

}  // namespace casbook::book
