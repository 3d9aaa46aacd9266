// A real directory. Files are written with O_DIRECT where the file system can, so that what a
// failed sync leaves in the page cache is never read back, and through a DiskQueue.
//
// A read of whole, aligned blocks comes from the disk. Without O_DIRECT, opening a file evicts it
// from the page cache instead. A block that cannot be read is `damaged` (arena/bad_block.h).
//
// With `limits` that may wait, it waits for descriptors, and for room that was allocated and is
// needed again (shortage.h). Room for what is new is never waited for: that is no_space.
//
// What root creates belongs to the owner of the directory that contains it (ownership.h).
#pragma once

#include <array>
#include <optional>

#include "arena/os_file.h"
#include "journal/shortage.h"
#include "journal/storage.h"

namespace casbook::journal {

struct DirectoryOptions {
  bool direct = true;  // O_DIRECT where it works, else through the page cache
  base::HostLimits limits{};
};

// Changes when a file is replaced or written.
using FileStamp = std::array<int64_t, 3>;

// A name may lead into a subdirectory, as in "ids/run". That has to be synced by itself.
class DirectoryStorage final : public Storage {
 public:
  // The directory is made if only it is missing. Errors: bad_argument (its parent is missing, or it
  // is no directory), no_permission (also: it cannot be written), io_error.
  static Result<std::unique_ptr<DirectoryStorage>> open(const std::string& path,
                                                        const DirectoryOptions& options = {});
  // Only looked at: it must be there, and nothing is tried.
  static Result<std::unique_ptr<DirectoryStorage>> observe(const std::string& path);
  // Checks nothing. Each call fails by itself if the directory is missing.
  static DirectoryStorage at(std::string path) { return DirectoryStorage(std::move(path)); }

  Result<std::vector<std::string>> list() const override;
  Result<std::unique_ptr<File>> create(const std::string& name) override;
  Result<std::unique_ptr<File>> open(const std::string& name, Access access) const override;
  Result<void> rename(const std::string& from, const std::string& to) override;
  Result<void> remove(const std::string& name) override;
  Result<void> sync_directory() override;
  Result<std::unique_ptr<IoQueue>> open_queue(uint32_t depth) override;
  std::string describe() const override { return path_; }

  // Needs no descriptor, and follows no symbolic link. Errors: book_missing, no_permission,
  // io_error.
  Result<FileStamp> read_stamp(const std::string& name) const;
  // Both return false if they cannot tell.
  bool has(const std::string& name) const { return static_cast<bool>(read_stamp(name)); }
  bool lacks(const std::string& name) const;
  // Gives a file a second name.
  Result<void> link(const std::string& from, const std::string& to);
  // Removes a subdirectory and the files in it.
  Result<void> remove_directory(const std::string& name);
  std::optional<uint64_t> find_free_bytes() const;

 private:
  explicit DirectoryStorage(std::string path)
      : path_(std::move(path)), shortage_{.directory = path_} {}
  Result<std::unique_ptr<File>> open_file(const std::string& name, int flags) const;
  bool can_be_direct(const arena::OsFile& file, const struct stat& status) const;
  std::string path_of(const std::string& name) const { return path_ + "/" + name; }

  std::string path_;  // absolute, unless it came from at()
  bool is_direct_ = true;
  Shortage shortage_;
};

// What the kernel said, as an Error that names call and file: no_space, no_permission,
// book_missing, book_exists, else io_error.
Error disk_error(int error_number, const char* call, const std::string& path);

}  // namespace casbook::journal
