#include "demo/disk_folder.h"

#include <cstdlib>
#include <string>

#include <linux/magic.h>
#include <sys/vfs.h>

#include "base/error.h"

namespace casbook::demo {

namespace {

namespace fs = std::filesystem;

constexpr uint64_t kFreeMibMin = 512;       // The daemon allocates segments of 64 MiB in advance.
constexpr uint64_t kBytesPerPayment = 200;  // in the journal, the archive and the ID runs

// Returns the free space, or 0 if the directory is missing or in memory.
uint64_t find_free_disk_bytes(const fs::path& directory) {
  struct statfs about{};
  if (statfs(directory.c_str(), &about) != 0) return 0;
  if (about.f_type == TMPFS_MAGIC || about.f_type == RAMFS_MAGIC) return 0;
  return about.f_bavail * static_cast<uint64_t>(about.f_bsize);
}

}  // namespace

Result<DiskFolder> DiskFolder::create() {
  const char* const preferred = std::getenv("TMPDIR");
  for (const char* parent : {preferred ? preferred : "", "/var/tmp", "/tmp"}) {
    if (find_free_disk_bytes(parent) < kFreeMibMin << 20) continue;
    std::string path = fs::absolute(parent) / "casbook-demo-XXXXXX";
    if (mkdtemp(path.data())) return DiskFolder(path);
  }
  return base::error_of(Code::io_error,
                        "the demo needs a writable directory on a disk with " +
                            std::to_string(kFreeMibMin) +
                            " MiB free for its journal, and found none in TMPDIR, /var/tmp or "
                            "/tmp. Set TMPDIR to such a directory (a tmpfs is not a disk)");
}

DiskFolder::~DiskFolder() {
  std::error_code ignored;
  if (!path_.empty()) fs::remove_all(path_, ignored);
}

uint64_t DiskFolder::count_affordable_payments() const {
  return find_free_disk_bytes(path_) / 2 / kBytesPerPayment;
}

}  // namespace casbook::demo
