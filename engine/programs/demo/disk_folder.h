// A temporary directory on a disk, for the journal of the demo's book.
#pragma once

#include <filesystem>
#include <utility>

#include <casbook/result.h>

namespace casbook::demo {

// The destructor removes the directory with all its contents.
class DiskFolder {
 public:
  // Creates casbook-demo-XXXXXX in the first of $TMPDIR, /var/tmp and /tmp that is on a disk, is
  // writable and has room for a short run. Errors: io_error.
  static Result<DiskFolder> create();
  DiskFolder(DiskFolder&& other) noexcept : path_(std::exchange(other.path_, {})) {}
  ~DiskFolder();

  const std::filesystem::path& path() const { return path_; }
  // Returns how many payments fit into half of the free space.
  uint64_t count_affordable_payments() const;

 private:
  explicit DiskFolder(std::filesystem::path path) : path_(std::move(path)) {}

  std::filesystem::path path_;
};

}  // namespace casbook::demo
