#include "files/reports/new_file.h"

#include <cstring>
#include <filesystem>
#include <utility>

#include <fcntl.h>
#include <unistd.h>

#include "arena/os_file.h"
#include "base/error.h"

namespace casbook::files {

namespace {

// Sets errno if it fails, to EEXIST if the name is in use.
bool try_rename_to_unused(const std::string& from, const std::string& to) {
  if (renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), RENAME_NOREPLACE) == 0) return true;
  if (errno != EINVAL && errno != ENOSYS) return false;
  // The file system cannot do both in one step.
  if (access(to.c_str(), F_OK) != 0) return std::rename(from.c_str(), to.c_str()) == 0;
  errno = EEXIST;
  return false;
}

}  // namespace

NewFile::~NewFile() {
  if (file_) std::fclose(file_);
  if (!temporary_.empty()) std::remove(temporary_.c_str());
}

Error NewFile::cannot_write() const {
  return base::error_of(Code::io_error,
                        option_ + (": cannot write " + path_) + ": " + std::strerror(errno));
}

Result<void> NewFile::open(std::string_view head) {
  std::error_code unknown;
  const auto target = std::filesystem::status(path_, unknown);
  const bool is_replaced = (!exists(target) || is_regular_file(target)) &&
                           !path_.starts_with("/dev/std") && !path_.starts_with("/dev/fd/");
  if (is_replaced) temporary_ = path_ + ".part" + std::to_string(getpid());
  file_ = std::fopen(is_replaced ? temporary_.c_str() : path_.c_str(), "we");
  if (!file_) return cannot_write();
  write(head);
  return std::fflush(file_) == 0 ? Result<void>() : cannot_write();
}

Result<bool> NewFile::publish(bool may_replace) {
  if (file_) {
    const bool is_written = std::fflush(file_) == 0 && std::ferror(file_) == 0 &&
                            (temporary_.empty() || fsync(fileno(file_)) == 0);
    if (std::fclose(std::exchange(file_, nullptr)) != 0 || !is_written) return cannot_write();
  }
  if (temporary_.empty()) return true;
  if (may_replace ? std::rename(temporary_.c_str(), path_.c_str()) != 0
                  : !try_rename_to_unused(temporary_, path_))
    return errno == EEXIST && !may_replace ? Result(false) : cannot_write();
  temporary_.clear();
  // Not every file system can sync a directory, and not every user may open it.
  const std::filesystem::path directory = std::filesystem::path(path_).parent_path() / ".";
  const arena::OsFile folder(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (folder.is_open()) fsync(folder.fd());
  return true;
}

}  // namespace casbook::files
