#include <cerrno>
#include <cstring>

#include <sys/mman.h>

#include <boost/interprocess/mapped_region.hpp>

#include "arena/huge_pages.h"
#include "arena/mapping_access.h"

namespace casbook::arena {
namespace {

namespace ipc = boost::interprocess;

// An open descriptor as Boost.Interprocess maps it. Its own file_mapping opens by name, follows
// links, leaves the descriptor open across exec and hangs on a FIFO.
class MappableFile {
 public:
  MappableFile(const OsFile& file, Access access) : fd_(file.fd()), access_(access) {}
  ipc::mapping_handle_t get_mapping_handle() const {
    return ipc::ipcdetail::mapping_handle_from_file_handle(fd_);
  }
  ipc::mode_t get_mode() const {
    return access_ == Access::read_only ? ipc::read_only : ipc::read_write;
  }

 private:
  int fd_;
  Access access_;
};

// Pages are entered for writing where the mapping is writable; contents stay as they are. Failing
// costs page faults later and nothing else, since the file is allocated.
void populate(std::byte* base, uint64_t bytes, Access access) {
  const int advice = access == Access::read_only ? MADV_POPULATE_READ : MADV_POPULATE_WRITE;
  if (madvise(base, bytes, advice) != 0 && (errno == EINVAL || errno == EPERM))
    touch_pages(base, bytes);
}

// Null when the kernel cannot (before 4.14).
uint64_t* new_fork_mark() {
  void* page =
      mmap(nullptr, kPageBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (page == MAP_FAILED) return nullptr;
  if (madvise(page, kPageBytes, MADV_WIPEONFORK) != 0) {
    munmap(page, kPageBytes);
    return nullptr;
  }
  uint64_t* mark = static_cast<uint64_t*>(page);
  *mark = 1;
  return mark;
}

}  // namespace

// Maps a file without touching its holes. After mlockall(MCL_FUTURE), the kernel would allocate
// every page of a mapping that is accessible from the start, and Boost offers no other.
class SparseRegion {
 public:
  SparseRegion() = default;
  SparseRegion(const SparseRegion&) = delete;
  SparseRegion& operator=(const SparseRegion&) = delete;
  ~SparseRegion() {
    if (base_ != MAP_FAILED) munmap(base_, bytes_);
  }

  // Takes over the addresses at `reserved`, unless that is null. Sets errno if it returns null.
  std::byte* map(const OsFile& file, Access access, std::byte* reserved, uint64_t bytes) {
    bytes_ = bytes;
    if (reserved) base_ = reserved;
    const int flags = MAP_SHARED | MAP_NORESERVE | (reserved ? MAP_FIXED : 0);
    void* const mapped = mmap(reserved, bytes, PROT_NONE, flags, file.fd(), 0);
    if (mapped == MAP_FAILED) return nullptr;
    base_ = mapped;
    munlock(base_, bytes);
    const int protection = access == Access::read_only ? PROT_READ : PROT_READ | PROT_WRITE;
    return mprotect(base_, bytes, protection) == 0 ? static_cast<std::byte*>(base_) : nullptr;
  }

 private:
  void* base_ = MAP_FAILED;
  uint64_t bytes_ = 0;
};

struct Mapping::Os {
  // Returns the file's first byte.
  Result<std::byte*> map(const OsFile& file, const std::string& path, Access access,
                         const FixedHeader& header) {
    std::byte* const aligned = reserve_aligned_addresses(file, header.file_bytes);
    if (header.geometry.grows_in_place) {
      if (std::byte* const base = sparse.map(file, access, aligned, header.file_bytes)) return base;
      return os_error(errno, "cannot map", path);
    }
    const MappableFile source(file, access);
    try {
      ipc::mapped_region(source, source.get_mode(), 0, header.file_bytes, aligned,
                         aligned ? MAP_FIXED : ipc::default_map_options)
          .swap(region);
    } catch (const ipc::interprocess_exception& failure) {
      if (aligned) munmap(aligned, header.file_bytes);
      return os_error(failure.get_native_error(), "cannot map", path);
    }
    return static_cast<std::byte*>(region.get_address());
  }

  ipc::mapped_region region;
  SparseRegion sparse;
};

Mapping::Mapping() = default;

void Mapping::locate_tables() {
  for (uint32_t index = 0; index < kCellTableCount; ++index)
    first_cells_[index] = extent_after(header_, static_cast<CellTable>(index), {});
  // Store::fault_of() rejects a file that is too small for its tables.
  const uint64_t cell_bytes = header_.regions[static_cast<uint32_t>(Region::cells)].bytes;
  if (!geometry().grows_in_place || cell_bytes < bytes_of_all_cells(header_)) return;
  for (const GrowingTable table : kGrowingTables)
    reserved_doublings_ =
        reserved_doublings_.with(table, count_reserved_doublings(geometry(), table));
  // A cell begins with two numbers, and each of its words has two (commit/cell.h).
  committed_doublings_ = region<base::AtomicU64>(Region::cells) +
                         8 * first_cells(CellTable::holds).first_unit + size_t{2} * (1 + kDoublingsWord);
}

Doublings Mapping::doublings() const {
  Doublings all;
  for (const GrowingTable table : kGrowingTables) all = all.with(table, count_doublings(table));
  return all;
}

Mapping::~Mapping() {
  // In a forked child the addresses of the arena are free, or in use by somebody else.
  if (fork_mark_ && is_forked() && os_) (void)os_.release();
  if (fork_mark_) munmap(fork_mark_, kPageBytes);
}

Result<std::unique_ptr<Mapping>> MappingAccess::map(const OsFile& file, const std::string& path,
                                                    Access access, const FixedHeader& header,
                                                    bool is_populated) {
  struct stat status;
  if (fstat(file.fd(), &status) != 0) return os_error(errno, "cannot stat", path);
  std::unique_ptr<Mapping> mapping(new Mapping());
  mapping->header_ = header;
  mapping->access_ = access;
  mapping->path_ = path;
  mapping->identity_ = identity_of(status);
  mapping->name_.begin(path, mapping->identity_);
  mapping->fork_mark_ = new_fork_mark();
  if (!mapping->fork_mark_) return os_error(errno, "madvise", "MADV_WIPEONFORK");

  mapping->os_ = std::make_unique<Mapping::Os>();
  const auto base = mapping->os_->map(file, path, access, header);
  if (!base) return base.error();
  mapping->base_ = *base;
  mapping->locate_tables();

  // A forked child must not pay, and need not: it would share the parent's sessions.
  if (madvise(mapping->base_, header.file_bytes, MADV_DONTFORK) != 0)
    return os_error(errno, "madvise", "MADV_DONTFORK");
  // Both are wishes: a core file without gigabytes of book, huge pages where the directory has any.
  madvise(mapping->base_, header.file_bytes, MADV_DONTDUMP);
  madvise(mapping->base_, header.file_bytes, MADV_HUGEPAGE);
  if (is_populated && !header.geometry.grows_in_place) populate(mapping->base_, header.file_bytes, access);
  return mapping;
}

void MappingAccess::write_header(Mapping& mapping) {
  std::memcpy(mapping.base_, &mapping.header_, sizeof(FixedHeader));
}

void touch_pages(const std::byte* base, uint64_t bytes) {
  // Relaxed: the value is not used. An atomic load is one that no compiler leaves out.
  for (uint64_t offset = 0; offset < bytes; offset += kPageBytes)
    (void)reinterpret_cast<const base::AtomicU64*>(base + offset)->load_relaxed();
}

}  // namespace casbook::arena
